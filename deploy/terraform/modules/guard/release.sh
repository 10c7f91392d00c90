#!/usr/bin/env bash
# Runs before Terraform destroys MACHINE. It drains a client, and fails if the region needs a server.
set -euo pipefail
[[ ${DROVER_UNGUARDED:-} != 1 ]] || exit 0
source "$(dirname "$0")/api.sh"

override="To destroy the whole region, or to remove machines without any check, set DROVER_UNGUARDED=1."
unreachable="$MACHINE was kept, because the API at $API_ADDRESS cannot be used. Check api_cidrs and DROVER_TOKEN. $override"
drain_seconds=${DROVER_DRAIN_SECONDS:-3600}

health_shows() {
  jq -e --arg name "$MACHINE" "def good: .Healthy and .Voter; def number: .Name | split(\"-\") | last; $1" <<<"$health" >/dev/null
}

release_server() {
  health=$(server_health) || fail "$unreachable"
  health_shows '([.Servers[] | select(good and .Name != $name)] | length) * 2 > (.Voters | length)' ||
    fail "$MACHINE was kept, because the region would lose its quorum. Repair the servers that \"drover operator autopilot health\" shows as unhealthy."
  if [[ ${DROVER_REPLACING:-} == "$MACHINE" ]]; then return; fi
  if health_shows 'all(.Servers[] | select(.Name | IN($name, "(unknown)")); .SerfStatus != "alive" and (.Healthy | not))'; then return; fi
  # Terraform runs guards at the same time, so only servers that can all go at once may pass from here on.
  ((${MACHINE##*-} > 3)) ||
    fail "$MACHINE was kept, because Terraform could remove other servers at the same time. Replace it with deploy/terraform/roll. $override"
  health_shows '[.Servers[] | select(good and (number | IN("1", "2", "3")))] | length == 3' ||
    fail "$MACHINE was kept, because one of the first three servers is unhealthy. Repair that server first."
}

is_drained() {
  api "node/$1" | jq -e '.Status == "down" or .DrainStrategy == null' >/dev/null
}

# A drain ends when the last allocation is told to stop, but its tasks may need longer.
is_empty() {
  api "node/$1/allocations" | jq -e 'all(.[]; .ClientStatus != "running")' >/dev/null
}

release_client() {
  local nodes id
  nodes=$(api nodes) || fail "$unreachable"
  for id in $(jq -r --arg name "$MACHINE" '.[] | select(.Name == $name and .Status == "ready") | .ID' <<<"$nodes"); do
    echo "Draining $MACHINE for at most $drain_seconds seconds."
    api "node/$id/drain" --data "{\"DrainSpec\": {\"Deadline\": ${drain_seconds}000000000}}" >/dev/null || fail "$unreachable"
    wait_until $((drain_seconds + 60)) is_drained "$id" && wait_until 600 is_empty "$id" ||
      fail "$MACHINE was kept, because it still runs tasks. See \"drover node status $id\", and then try again."
  done
}

require_tools_and_token "$override"
"release_$ROLE"

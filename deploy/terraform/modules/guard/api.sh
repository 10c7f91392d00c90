# Functions for release.sh and deploy/terraform/roll. They reach the region that API_ADDRESS and API_CA_PEM describe.

fail() {
  echo "$*" >&2
  exit 1
}

require_tools_and_token() {
  hash curl jq || fail "Install curl and jq, which are needed to check the region."
  token=${DROVER_TOKEN:-${NOMAD_TOKEN:-}}
  [[ -n $token ]] || fail "Set DROVER_TOKEN to a management token, so that machines can be removed safely. $1"
}

# Prints the answer to a request. The token is not an argument, because other users can see those.
api() {
  local path=$1 answer status
  shift
  answer=$(curl -sS --max-time 30 --write-out '\n%{http_code}' --cacert <(echo "$API_CA_PEM") \
    --header @<(echo "X-Nomad-Token: $token") "$@" "$API_ADDRESS/v1/$path") || return
  status=${answer##*$'\n'}
  answer=${answer%$'\n'*}
  # Autopilot describes an unhealthy region with the status 429.
  if [[ $status == 200 || ($status == 429 && $answer == '{'*) ]]; then
    echo "$answer"
  else
    echo "$API_ADDRESS/v1/$path answered $status: $answer" >&2
    return 1
  fi
}

# Prints autopilot's view of the servers. It calls them NAME.REGION, and Terraform only NAME.
server_health() {
  api operator/autopilot/health | jq '.Servers[].Name |= split(".")[0]'
}

# Repeats a command until it succeeds, for at most the given number of seconds.
wait_until() {
  local deadline=$((SECONDS + $1))
  shift
  until "$@"; do
    ((SECONDS < deadline)) || return 1
    sleep 2
  done
}

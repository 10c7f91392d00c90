#!/bin/sh
# Makes $TOKEN the first management token, unless it works already. main.tf sets the variables.
set -eu
command -v curl >/dev/null || { echo "The bootstrap needs curl. Install it, and apply again." >&2; exit 1; }

host=${ADDRESS#https://}
deadline=$(($(date +%s) + TIMEOUT_SECONDS))
authority=$(mktemp)
trap 'rm -f "$authority"' EXIT
printf '%s\n' "$CA_CERT_PEM" >"$authority"

# Sends a request to the path $1, with the line $2 of curl's configuration. That line goes through a pipe, because every
# user of the machine can read command lines. Only the answer to a failed request is kept, as the others contain the token.
request() {
  answer=$(printf '%s\n' "$2" | curl --config - --silent --show-error --max-time 15 --write-out ' (status %{http_code})' \
    --cacert "$authority" --noproxy '*' --connect-to "::$host" --header "Host: $host" "https://$TLS_SERVER_NAME$1" 2>&1) || return 1
  case "$answer" in *"(status 200)") answer= ;; *) return 1 ;; esac
}

token_works() {
  request "/v1/acl/token/self?region=$1" "header = \"X-Nomad-Token: $TOKEN\""
}

bootstrap() {
  request /v1/acl/bootstrap "data = {\"BootstrapSecret\":\"$TOKEN\"}"
}

fail() {
  echo "$1 The last answer from $ADDRESS was: $answer" >&2
  exit 1
}

pause_or_fail() {
  [ "$(date +%s)" -lt "$deadline" ] || fail "$1"
  sleep 1
}

until token_works "" || bootstrap; do
  case "$answer" in *"already done"*)
    token_works "" && break
    case "$answer" in *"(status 403)")
      fail "Access control was set up with another token. Pass that one as the input 'token', or reset the bootstrap as docs/tokens.md describes."
    esac
  esac
  pause_or_fail "The region has no leader that this machine can reach. Check api_cidrs and the logs of the servers, and apply again."
done

for region in $OTHER_REGIONS; do
  until token_works "$region"; do
    pause_or_fail "The token does not work in the region $region. Check that it has the input 'federation' and that its servers run, and apply again."
  done
done

#!/bin/bash
# Installs Drover once, fetches the secrets, and starts or reloads the agent. It is safe to run again.
set -euo pipefail
export DEBIAN_FRONTEND=noninteractive
unit="drover-$ROLE.service"
state=/var/lib/drover-setup
work=$(mktemp -d -p /run)
download=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$work" "$download"' EXIT

is_installed() {
  [[ $(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null) == installed ]]
}

apt_install() {
  # After an interrupted installation, apt refuses to work until dpkg has completed it.
  dpkg --configure --pending
  apt-get -o DPkg::Lock::Timeout=300 install -y --no-install-recommends "$@"
}

install_debian_packages() {
  local package missing=()
  for package in "$@"; do is_installed "$package" || missing+=("$package"); done
  if ((${#missing[@]} == 0)); then return; fi
  apt-get update
  apt_install "${missing[@]}"
}

install_drover() {
  curl -fsSL --max-time 900 -o "$download/drover.deb" "$PACKAGE_URL"
  if ! sha256sum --check --status <<<"$PACKAGE_SHA256  $download/drover.deb"; then
    echo "$PACKAGE_URL does not have the checksum $PACKAGE_SHA256. Correct the input \"package\" and replace this machine." >&2
    exit 1
  fi
  apt_install --allow-downgrades "$download/drover.deb"
  # The package leaves an existing folder alone, and everybody may list a mount point from `prepare`.
  chmod 0751 /var/lib/drover
}

secret() {
  python3 -c 'import json, sys; print(json.load(sys.stdin)[sys.argv[1]])' "$1" <"$work/secrets.json"
}

fetch_secrets() {
  /usr/local/lib/drover/fetch-secrets "$ROLE" >"$work/secrets.json"
  mkdir "$work/files"
  secret ca_cert_pem >"$work/files/ca.pem"
  secret cert_pem >"$work/files/agent.pem"
  secret key_pem >"$work/files/agent-key.pem"
  if [[ $ROLE == server ]]; then
    local key
    key=$(secret gossip_key)
    printf 'server {\n  encrypt = "%s"\n}\n' "$key" >"$work/files/gossip.hcl"
  fi
}

install_debian_packages curl
/usr/local/lib/drover/prepare "$ROLE"
install_debian_packages $DEBIAN_PACKAGES
# An image may contain another version of Drover, so only this marker shows that the wanted one is installed.
if [[ ! -e $state/installed ]]; then
  install_drover
  touch "$state/installed"
fi
fetch_secrets

# A client runs as root, and a task that runs as the user drover must not read its key.
if [[ $ROLE == server ]]; then access=(-m 0640 -g drover); else access=(-m 0600); fi
for file in "$work"/files/*; do
  if cmp -s "$file" "/etc/drover/${file##*/}"; then continue; fi
  touch "$state/needs-reload"
  install "${access[@]}" "$file" /etc/drover/
done

# The agent is started only once, so that it stays off if an operator turns it off.
if [[ ! -e $state/started ]]; then
  systemctl enable --now "$unit"
  touch "$state/started"
elif [[ -e $state/needs-reload ]] && systemctl is-active --quiet "$unit"; then
  systemctl reload "$unit"
fi
rm -f "$state/needs-reload"

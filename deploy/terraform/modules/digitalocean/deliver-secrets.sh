#!/usr/bin/env bash
# Copies SECRETS to the encrypted volume of a droplet, as soon as that is mounted.
set -euo pipefail

receive='
  set -e
  umask 077
  mountpoint /etc/drover
  cat >/etc/drover/secrets.new
  mv /etc/drover/secrets.new /etc/drover/secrets
  systemctl start --no-block drover-setup.service'

# The host key is remembered under the id of the droplet, because a replacement has the same address and another key.
until output=$(printf %s "$SECRETS" | ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 \
  -o StrictHostKeyChecking=accept-new -o CheckHostIP=no -o "HostKeyAlias=droplet-$DROPLET_ID" "root@$ADDRESS" "$receive" 2>&1); do
  if ((SECONDS > 600)); then
    echo "The secrets could not be delivered to root@$ADDRESS: $output" >&2
    echo "Check that ssh.cidrs contains this machine and that ssh finds a key of ssh_key_fingerprints. Then apply again." >&2
    exit 1
  fi
  sleep 5
done

#!/bin/sh
# Installs the uploaded package on the machine from which Packer makes an image.
set -eu
export DEBIAN_FRONTEND=noninteractive

# The first boot may still be changing the sources of apt. Its warnings do not concern the image.
if command -v cloud-init >/dev/null; then cloud-init status --wait || true; fi

apt-get update
# Google's images of Debian come without cloud-init, which configures the machines that start from this image.
apt-get -o DPkg::Lock::Timeout=300 install -y cloud-init /tmp/drover.deb
drover version

apt-get clean
rm /tmp/drover.deb
# Each machine must get its own identity, and run cloud-init as if it had never started.
cloud-init clean --logs
truncate -s 0 /etc/machine-id
rm -f /etc/ssh/ssh_host_*

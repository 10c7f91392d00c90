metadata() {
  curl -fsS --max-time 30 "http://169.254.169.254/metadata/v1/$1"
}

# A volume outlives its droplet, but every new machine must start with an empty data directory.
if ! grep -q ' /srv/drover ' /etc/fstab; then
  device=/dev/disk/by-id/scsi-0DO_Volume_$(metadata hostname)
  mkfs.ext4 -q -F "$device"
  mkdir -p /srv/drover
  echo "$device /srv/drover ext4 defaults,discard 0 2" >>/etc/fstab
fi
mountpoint -q /srv/drover || mount /srv/drover

for folder in /var/lib/drover /var/lib/docker /etc/drover; do
  if mountpoint -q "$folder"; then continue; fi
  mkdir -p "$folder" "/srv/drover$folder"
  cp -a "$folder/." "/srv/drover$folder"
  grep -q " $folder " /etc/fstab || echo "/srv/drover$folder $folder none bind 0 0" >>/etc/fstab
  mount "$folder"
done

# Other servers admit only the reserved address, which is the source only of traffic through the anchor gateway.
if [[ $1 == server ]]; then
  if [[ $(metadata floating_ip/ipv4/active) != true ]]; then
    echo "This droplet does not have its reserved address yet. If that lasts, run terraform apply." >&2
    exit 1
  fi
  ip route replace default via "$(metadata interfaces/public/0/anchor_ipv4/gateway)" dev eth0
fi

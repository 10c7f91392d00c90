# Takes the Debian package $1 through its life with the real dpkg. It must run in a mount namespace of its own, in which
# overlays keep all changes away from the machine.
mkdir layers
mount -t tmpfs layers layers
cp "$1" layers/drover.deb
cd layers
for folder in etc usr var run; do
  mkdir "$folder" "$folder.work"
  mount -t overlay -o "lowerdir=/$folder,upperdir=$folder,workdir=$folder.work" overlay "/$folder"
done
# The maintainer scripts must not reach the systemd of the machine.
rm -rf /run/systemd/system
dpkg() { command dpkg --force-unsafe-io --no-triggers "$@"; }

dpkg --install drover.deb
test -z "$(dpkg --verify drover)"
test "$(stat -c '%U:%G %a' /etc/drover /var/lib/drover | xargs)" = "root:drover 750 root:root 751"
give_to_server=$(sed -n 's/^ExecStartPre=+//p' /lib/systemd/system/drover-server.service)
touch /var/lib/drover/version
eval "$give_to_server"
test "$(stat -c %U /var/lib/drover)" = root
rm /var/lib/drover/version
eval "$give_to_server"
test "$(stat -c %U /var/lib/drover)" = drover
timeout 120 drover agent -client -servers 127.0.0.1:1 -data-dir /var/lib/drover 2>&1 | grep "could run programs as root"
setpriv --reuid drover drover version
drover job init
grep -F '"/usr/lib/drover/current/node/bin/node"' example.nomad.hcl
test -z "$(systemd-analyze verify drover-server.service drover-client.service 2>&1 | grep drover)"

# Two copies of the build stand for earlier versions, of which one is still running.
cd /usr/lib/drover
cp -al package builds/unused
cp -al package builds/running
builds/running/node/bin/node -e 'setTimeout(() => {}, 300000)' >/dev/null 2>&1 &
trap "kill $!" EXIT
until [ "$(readlink /proc/$!/exe)" = /usr/lib/drover/builds/running/node/bin/node ]; do sleep 0.1; done
cd "$OLDPWD"
dpkg --install drover.deb
test ! -e /usr/lib/drover/builds/unused
/usr/lib/drover/builds/running/bin/drover version

touch /var/lib/drover/state
dpkg --purge drover
test -e /var/lib/drover/state
test ! -e /etc/drover
test ! -L /usr/bin/drover
test "$(find /usr/lib/drover -mindepth 1 -maxdepth 2 | xargs)" = "/usr/lib/drover/builds /usr/lib/drover/builds/running"

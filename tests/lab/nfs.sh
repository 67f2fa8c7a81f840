# shellcheck shell=sh disable=SC2154
# nfs.sh - hosts with kernels of their own (tests/lab/guest), on top of lib.sh. The last host is Linux's NFS server.
# The others mount alice's home from it, with the default caches, and restrict ptrace as Ubuntu does. NFS_VERSION is 4.2 or 3.
guests=$builddir/guests home=/mnt/home
[ -e "$guests/installed" ] && [ -e /dev/net/tun ] ||
    { echo "skipped: no guests here (scripts/setup --guests)"; exit 77; }
case $srcdir:$builddir in /tmp/* | /mnt/* | *:/tmp/* | *:/mnt/*) echo "skipped: a guest cannot see /tmp and /mnt"; exit 77 ;; esac
setpriv --reuid=4000 --regid=4000 --clear-groups test -x "$onward" || { echo "skipped: another user cannot reach the build"; exit 77; }

write_setup() {
    cat >"$work/setup" <<END
printf '%s\\n' root:x:0:0::/: 'alice:*:4000:4000::$home:/bin/sh' _rpc:x:4001:4001::/: sshd:x:4002:4002::/: >/run/passwd
mount -n --bind /run/passwd /etc/passwd
mkdir $home /run/sshd
install -o alice -m 600 "$work/key" /run/key
if [ "\$NAME" = $server ]; then
    modprobe -a nfsd loop
    truncate -s 600M /run/disk
    mkfs.ext4 -q -E root_owner=4000:4000 /run/disk
    mount -n -o loop /run/disk $home
    mount -n -t tmpfs guest /var/lib
    mount -n -t nfsd nfsd /proc/fs/nfsd
    mkdir /var/lib/nfs /run/rpcbind
    : >/var/lib/nfs/etab
    rpcbind
    exportfs -i -o rw,sync,fsid=0,no_subtree_check $LAB_SUBNET.0/24:$home
    rpc.mountd
    rpc.nfsd --grace-time 10 4
else
    modprobe -a nfsv3 nfsv4
    echo 1 >/proc/sys/kernel/yama/ptrace_scope
    case ${NFS_VERSION:=4.2} in
    3) mount.nfs $server:$home $home -n -o vers=3,nolock ;;
    *) mount.nfs $server:/ $home -n -o vers=$NFS_VERSION ;;
    esac
fi
"$guests/usr/sbin/sshd" -f "$work/sshd_config" -o "SshdSessionPath $guests/usr/lib/openssh/sshd-session" \\
    -o "SshdAuthPath $guests/usr/lib/openssh/sshd-auth"
END
}

boot_guests() { # HOST...
    for host; do
        rm -f "$work/console-$host.log"
        in_background "console-$host" "$lab" sh "$host" "$srcdir/tests/lab/guest" boot "$guests" "$work/setup"
    done
    for host; do
        await 120 grep -q 'is up\|Kernel panic' "$work/console-$host.log"
        grep -q 'is up' "$work/console-$host.log" || fail "the guest on $host does not boot"
    done
}

# start_nfs CLIENTS: $work/agent is alice's ssh
start_nfs() {
    start_lab $(($1 + 1))
    server=n$1
    write_ssh_files
    echo 'IdentityFile /run/key' >"$work/alice_config"
    grep -v IdentityFile "$work/ssh_config" >>"$work/alice_config"
    sed -i s/ssh_config/alice_config/ "$work/agent"
    write_setup
    boot_guests "$server"
    # shellcheck disable=SC2086
    boot_guests ${hosts%"$server"}
}

as_alice() { timeout "$limit_s" ssh -F "$work/ssh_config" -l alice "$@"; } # HOST CMD...
# alice_starts LOG HOST CMD...: its PID here is in $launcher
# shellcheck disable=SC2034
alice_starts() {
    log=$1
    shift
    in_background "$log" ssh -F "$work/ssh_config" -l alice "$@"
    launcher=$!
}

# server_sees CONDITION: waits for a command to succeed on the server, whose view is never stale
server_sees() {
    echo "until $1; do sleep 1; done 2>/dev/null" | as_alice "$server" timeout 400 sh || fail "waited in vain for: $1"
}
# fetch_events TASK: copies them to where the functions of lib.sh look
fetch_events() { mkdir -p "$work/$1" && as_alice "$server" cat "$1/events.jsonl" >"$work/$1/events.jsonl"; }
note_more() { as_alice "$server" 'cat */events.jsonl */logs/launcher.log' >"$work/tasks.log"; }

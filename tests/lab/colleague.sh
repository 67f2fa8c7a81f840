# shellcheck shell=sh disable=SC2154
# colleague.sh - a second user on the lab's hosts, who calls the task that the scenario has started. On top of lib.sh.
python=/usr/bin/python3
as_colleague="setpriv --reuid=65534 --regid=65534 --clear-groups"
$as_colleague test -x "$onward" -a -x $python || { echo "skipped: another user cannot reach the build and Python"; exit 77; }

# closes_connections HOST: the program sends nothing. A server that admits it waits for its first message.
closes_connections() {
    cat >"$work/is_refused.py" <<'END'
import socket, sys
for address in sys.argv[2:]:
    host, _, port = address.replace("0.0.0.0", sys.argv[1]).rpartition(":")
    is_local = address.startswith("@")
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) if is_local else socket.socket() as caller:
        print(address, flush=True)
        caller.settimeout(30)
        caller.connect("\0" + address[1:] if is_local else (host, int(port)))
        assert caller.recv(1) == b""
END
    chmod a+rX "$work" "$work/is_refused.py"
    ports=$(on "$1" ss -Hltnp4 | awk '/"([po]rte|mpirun)/ { print $4 }' | xargs)
    sockets=$(on "$1" ss -Hlxp | awk '$1 == "u_seq" && /onward/ { print $5 }' | xargs)
    case $ports:$sockets in *' '*:@*) ;; *) fail "$1: expected two ports and a socket, found $ports $sockets" ;; esac
    on "$1" "$as_colleague $python $work/is_refused.py $1 $ports $sockets" >"$work/colleague.log" 2>&1 ||
        fail "$1 admits another user"
}

# spawns_only_for_owner HOST RANK'S-PID: PRRTE's own tool asks the rank's mpirun to start a program.
# The owner's request shows that the tool and the address work.
spawns_only_for_owner() {
    prun=$(command -v prun) || { echo "no prun here, so no spawn is tried"; return 0; }
    address=$(on "$1" cat "/proc/$2/environ" | tr '\0' '\n' | sed -n 's/^PMIX_SERVER_URI41=//p')
    [ -n "$address" ] || fail "the rank has no address of its mpirun"
    spawn="env HOME=/tmp timeout 60 $prun --allow-run-as-root --dvm-uri '$address' -n 1 --map-by :OVERSUBSCRIBE --bind-to none touch"
    on "$1" "cd /tmp && $as_colleague $spawn $work/by-colleague" >"$work/colleague.log" 2>&1 </dev/null || true
    on "$1" "cd /tmp && $spawn $work/by-owner" >"$work/owner.log" 2>&1 </dev/null || true
    await 30 test -e "$work/by-owner"
    [ ! -e "$work/by-colleague" ] || fail "mpirun has started another user's program"
}

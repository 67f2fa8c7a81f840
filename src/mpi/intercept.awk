# intercept.awk - writes a wrapper (intercept.h) for each function of MPI that takes a communicator.
#
#     cpp mpi.h | awk -f intercept.awk intercept.c -
#
# The first file has the wrappers that are written by hand.
BEGIN {
    RS = ";"
    print "/* Generated from mpi.h by intercept.awk. */\n#include \"mpi/intercept.h\""
    skipped["Comm_c2f"] = skipped["Comm_toint"] = 1 # A handle must keep its meaning.
    # These calls give the setup of a spawned process what they gave the first ones.
    answered_alike = "^(Pack|Unpack|Attr_|Topo_test|Comm_(dup$|[gs]et_|delete_attr|test_inter|call_))"
}

FNR == NR {
    for (rest = $0; match(rest, /(INTERCEPT|RECORDABLE)\([A-Za-z_]+/); rest = substr(rest, RSTART + RLENGTH)) {
        split(substr(rest, RSTART, RLENGTH), halves, /\(/)
        skipped[halves[2]] = 1
    }
    next
}

{ gsub(/[ \t\n]+/, " ") }

/typedef|__error__/ || !match($0, /int MPI_[A-Z][a-z0-9_]* ?\([^()]*\)/) { next }

{
    split(substr($0, RSTART + 8, RLENGTH - 9), halves, / ?\(/)
    name = halves[1]
    count = split(halves[2], parameters, ",")
    arguments = parent = made = ""
    for (i = 1; i <= count; i++) {
        argument = parameters[i]
        sub(/ *(\[.*)?$/, "", argument)
        sub(/.*[ *]/, "", argument)
        if (parameters[i] ~ /MPI_Comm ?\*/) {
            made = argument
        } else if (parameters[i] ~ /MPI_Comm /) {
            parent = parent == "" ? argument : parent
            # A reduction or a gather may return without its root; see runtime/controller/waits.h.
            if (name ~ /^(Barrier|Bcast|Allreduce|Allgather|Alltoall|Reduce_scatter|Scatter|Iscatter)/)
                argument = "program_comm_of_collective(" argument ", \"MPI_" name "\")"
            else if (name !~ answered_alike)
                argument = "program_comm_of_call(" argument ", \"MPI_" name "\")"
            else
                argument = "program_comm(" argument ")"
        }
        arguments = arguments (i > 1 ? ", " : "") argument
    }
    if (parent == "" || name in skipped)
        next
    skipped[name] = 1
    call = "next(" arguments ")"
    if (made != "")
        call = (name == "Comm_dup" ? "program_note_duplicate(" : "program_note_derived(") call ", " parent ", " made ")"
    printf "INTERCEPT(%s, (%s), %s)\n", name, halves[2], call
}

END {
    if (!("Alltoall" in skipped)) {
        print "intercept.awk: found no MPI_Alltoall: expected the preprocessed mpi.h" >"/dev/stderr"
        exit 1
    }
}

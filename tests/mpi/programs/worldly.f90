! worldly.f90 - the module onward_world with mpi_f08, and a library with the older bindings.
! Rank 0 writes to units of each kind, and never flushes them.
program worldly
    use mpi_f08
    use onward_world
    implicit none
    integer :: rank, step = 0, length = 0, log, text
    character(16) :: name
    integer, allocatable :: history(:)
    double precision :: field(4, 3) = 1
    logical :: odd = .false., found
    integer(MPI_ADDRESS_KIND) :: most_tag
    call MPI_Init()
    call MPI_Comm_rank(MPI_COMM_WORLD, rank)
    call MPI_Comm_get_attr(MPI_COMM_WORLD, MPI_TAG_UB, most_tag, found)
    allocate (history(0))
    if (rank == 0) then
        write (name, "(a)") "out/log"
        open (newunit=log, file=name)
        write (log, *) "head"
        write (name, "(a)") "out/text"
        open (newunit=text, file=name, access="stream", form="formatted")
        write (name, "(a)") "out/records"
        open (11, file=name, form="unformatted")
        open (12, file="out/direct", access="direct", recl=4)
        open (13, file="out/status")
        open (20014, file="out/stream", access="stream")
    end if
    do while (step < 20)
        do while (onward_state())
            call onward_keep("step", step)
            call onward_keep("odd", odd)
            call onward_keep("inner field", field(2:3, :))
            call onward_keep("length", length)
            if (onward_loads()) history = spread(0, 1, length)
            call onward_keep("history", history)
        end do
        odd = .not. odd
        field(2:3, :) = field(2:3, :) + merge(rank + 1, step, odd)
        history = [history, int(sum(field))]
        length = length + 1
        call weigh(history(length))
        step = step + 1
        if (rank /= 0) cycle
        write (log, *) history
        write (text, "(i0)") step
        write (11) spread(step, 1, 50000)
        write (12, rec=1 + mod(step - 1, 7)) step
        write (13, *) step
        rewind (13)
        write (20014) step
    end do
    if (rank == 0) print *, found, history
    call MPI_Finalize()
end program

subroutine weigh(value)
    use mpi
    implicit none
    integer, intent(inout) :: value
    integer :: values(8), ranks, i, error
    call MPI_Comm_size(MPI_COMM_WORLD, ranks, error)
    values = 0
    call MPI_Gatherv(value, 1, MPI_INTEGER, values, [(1, i=1, ranks)], [(i - 1, i=1, ranks)], MPI_INTEGER, 0, &
                     MPI_COMM_WORLD, error)
    value = sum(values*[(i, i=1, 8)])
    call MPI_Bcast(value, 1, MPI_INTEGER, 0, MPI_COMM_WORLD, error)
end subroutine

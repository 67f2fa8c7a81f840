! rod.f90 - the heat in a rod, by an explicit stencil. Rank 0 reads the first temperatures, and broadcasts them.
!
!     rod INPUT              INPUT has the steps, the number of cells, the diffusion number, and each cell's temperature
!
! The steps are slow while a file `slow' exists, so that a test can fail its nodes meanwhile.
module rod_layout
    use onward
    implicit none
    integer :: cells
contains
    integer function lay_out(role, slabs)
        type(onward_role), intent(in) :: role
        type(onward_slab), intent(inout) :: slabs(:)
        call onward_slab_block(slabs(1), 1, cells, role%rank, role%size)
        lay_out = 1
    end function
end module

program rod
    use rod_layout
    implicit none
    include 'mpif.h'
    integer :: rank, ranks, steps, code, verdict, array, status, first, i
    integer(c_int64_t) :: own
    real(c_double) :: diffusion, left, right, moment, total
    real(c_double), allocatable :: initial(:)
    real(c_double), pointer :: u(:)
    character(len=256) :: path
    logical :: is_slow
    type(c_ptr) :: options, ow, address
    type(onward_role) :: role
    type(onward_slab) :: slab

    call MPI_Init(code)
    call MPI_Comm_rank(MPI_COMM_WORLD, rank, code)
    call MPI_Comm_size(MPI_COMM_WORLD, ranks, code)
    if (rank == 0) then
        print '(a, i0, a)', "rod on ", ranks, " processes"
        call get_command_argument(1, path)
        open (10, file=path, status="old")
        read (10, *) steps, cells, diffusion
    end if
    call MPI_Bcast(steps, 1, MPI_INTEGER, 0, MPI_COMM_WORLD, code)
    call MPI_Bcast(cells, 1, MPI_INTEGER, 0, MPI_COMM_WORLD, code)
    call MPI_Bcast(diffusion, 1, MPI_DOUBLE_PRECISION, 0, MPI_COMM_WORLD, code)
    allocate (initial(cells))
    if (rank == 0) read (10, *) initial
    call MPI_Bcast(initial, cells, MPI_DOUBLE_PRECISION, 0, MPI_COMM_WORLD, code)

    options = onward_options_create()
    write (path, '(i0)') steps
    code = onward_set(options, "step_count", trim(path))
    code = onward_set(options, "subtask_count", "64")
    code = onward_set(options, "wants_finish", "yes")
    if (onward_start(options, ow) /= ONWARD_OK) error stop onward_text(c_null_ptr)
    code = onward_shard(ow, "u", ONWARD_DOUBLE, [cells], lay_out, array)
    do
        verdict = onward_next(ow, role)
        if (verdict <= ONWARD_DONE) exit
        address = onward_part(ow, array, own)
        call c_f_pointer(address, u, [own])
        call onward_slab_block(slab, 1, cells, role%rank, role%size)
        first = int(slab%start(1))
        if (verdict == ONWARD_FINISH) then
            moment = sum([(u(i) * (first + i - 1)**2, i = 1, int(own))])
            call MPI_Reduce(moment, total, 1, MPI_DOUBLE_PRECISION, MPI_SUM, 0, onward_comm(role), code)
            if (role%rank == 0) print '(a, es16.9)', "result ", total
            cycle
        end if
        if (role%step == 0) u = initial(first:first + own - 1)
        inquire (file="slow", exist=is_slow)
        if (is_slow) call sleep(1)
        call exchange(u(1), role%rank - 1, right, role%rank + 1)
        call exchange(u(own), role%rank + 1, left, role%rank - 1)
        u = u + diffusion * ([left, u(:own - 1)] - 2 * u + [u(2:), right])
    end do
    status = onward_exit_code(onward_close(ow))
    call MPI_Finalize(code)
    if (status /= 0) stop 1

contains

    ! The ends of the rod are kept at 0 degrees.
    subroutine exchange(edge, to, halo, from)
        real(c_double), intent(in) :: edge
        real(c_double), intent(out) :: halo
        integer, intent(in) :: to, from
        halo = 0
        call MPI_Sendrecv(edge, 1, MPI_DOUBLE_PRECISION, neighbour(to), 0, halo, 1, MPI_DOUBLE_PRECISION, &
                          neighbour(from), 0, onward_comm(role), MPI_STATUS_IGNORE, code)
    end subroutine

    integer function neighbour(place)
        integer, intent(in) :: place
        neighbour = merge(place, MPI_PROC_NULL, place >= 0 .and. place < role%size)
    end function

end program

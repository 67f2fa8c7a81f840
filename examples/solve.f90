! solve.f90 - solve.c in Fortran: inverse iteration with ScaLAPACK. Each step solves A y = x by pdgesv, and
! scales y to the next x. A never changes, so it is saved once. The grid has one column.
!
!     make solve-fortran
!     onward run -n 4 --inject kill:worker=1@step=10 -- ./solve-fortran
module problem
    use onward_scalapack
    implicit none
    integer, parameter :: order = 50, block = 8
    type(c_ptr) :: ow
    type(onward_role) :: role
    type(onward_matrix), target :: a = onward_matrix(order, order, block), x = onward_matrix(order, 1, block)
    real(c_double), target :: eigenvalue(1) = 0
    real(c_double), allocatable :: factors(:, :) ! It is kept here, because a loss leaves iterate by a jump.
    integer :: pivots(order + block)

contains

    subroutine one_column(workers, rows, columns)
        integer, intent(in) :: workers
        integer, intent(out) :: rows, columns
        rows = workers
        columns = 1
    end subroutine

    subroutine iterate(grid)
        type(onward_grid), intent(in) :: grid
        type(onward_local_matrix) :: of_a, of_x
        real(c_double), pointer, contiguous :: entries(:, :), y(:, :)
        real(c_double), external :: pdlange
        real(c_double) :: unused(1)
        integer :: i, info
        of_a = onward_matrix_part(ow, a, grid)
        of_x = onward_matrix_part(ow, x, grid)
        call c_f_pointer(of_a%data, entries, [of_a%rows, of_a%columns])
        call c_f_pointer(of_x%data, y, [of_x%rows, of_x%columns])
        if (role%step == 0) then ! A is the second difference.
            do i = 1, order
                call pdelset(entries, i, i, of_a%descriptor, 2d0)
                if (i > 1) call pdelset(entries, i, i - 1, of_a%descriptor, -1d0)
                if (i > 1) call pdelset(entries, i - 1, i, of_a%descriptor, -1d0)
            end do
            y = 1
        end if
        factors = entries
        call pdgesv(order, 1, factors, 1, 1, of_a%descriptor, pivots, y, 1, 1, of_x%descriptor, info)
        eigenvalue = 1 / pdlange("M", order, 1, y, 1, 1, of_x%descriptor, unused)
        y = y * eigenvalue(1)
    end subroutine

end module

program solve
    use problem
    implicit none
    type(c_ptr) :: options
    integer :: code

    options = onward_options_create()
    code = onward_set(options, "subtask_count", "64") ! at most so many workers
    code = onward_set(options, "step_count", "30")
    code = onward_set(options, "wants_finish", "yes")
    if (onward_start(options, ow) /= ONWARD_OK) then
        print "(2a)", "solve: ", onward_text(c_null_ptr)
        stop 1
    end if
    call onward_options_destroy(options)
    code = onward_grid_choose(ow, one_column)
    code = onward_matrix_read_only(ow, "a", ONWARD_DOUBLE, a)
    code = onward_matrix_protect(ow, "x", ONWARD_DOUBLE, x)
    code = onward_protect(ow, "eigenvalue", c_loc(eigenvalue), ONWARD_DOUBLE, [1], ONWARD_REPLICATED)
    do
        select case (onward_next(ow, role))
        case (ONWARD_STEP)
            code = onward_grid_run(ow, role, iterate)
        case (ONWARD_FINISH)
            if (role%rank == 0) print "(a, es12.6)", "smallest eigenvalue ", eigenvalue
        case default
            exit
        end select
    end do
    if (onward_exit_code(onward_close(ow)) /= 0) stop 1
end program

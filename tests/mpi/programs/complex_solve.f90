! complex_solve.f90 - each step solves A y = b in single and double complex precision, and adds y to x.
! b is made from a known y, so x is the number of steps times that y on any grid.
module complex_problem
    use onward_scalapack
    implicit none
    integer, parameter :: order = 22, block = 4, steps = 12
    type(c_ptr) :: ow
    type(onward_role) :: role
    type(onward_matrix), target :: a = onward_matrix(order, order, block)
    type(onward_matrix), target :: x = onward_matrix(order, 1, block), x_single = onward_matrix(order, 1, block)
    complex(c_double) :: factors(order**2), y(order)
    complex(c_float) :: factors_single(order**2), y_single(order)
    integer :: pivots(order + block)

contains

    complex(c_double) function entry_of(i, j)
        integer, intent(in) :: i, j
        entry_of = cmplx(merge(4 * order, mod(i + 2 * j, 5), i + j == order + 1), mod(3 * i + j, 4), c_double)
    end function

    complex(c_double) function known(i)
        integer, intent(in) :: i
        known = cmplx(i, 3 - i, c_double)
    end function

    subroutine solve(grid)
        type(onward_grid), intent(in) :: grid
        type(onward_local_matrix) :: of_a, of_x, of_single
        complex(c_double), pointer, contiguous :: entries(:), z(:)
        complex(c_float), pointer, contiguous :: c(:)
        integer :: i, j, info
        of_a = onward_matrix_part(ow, a, grid)
        of_x = onward_matrix_part(ow, x, grid)
        of_single = onward_matrix_part(ow, x_single, grid)
        call c_f_pointer(of_a%data, entries, [of_a%rows * of_a%columns])
        call c_f_pointer(of_x%data, z, [of_x%rows * of_x%columns])
        call c_f_pointer(of_single%data, c, shape(z))
        do i = 1, order
            do j = 1, merge(order, 0, role%step == 0)
                call pzelset(entries, i, j, of_a%descriptor, entry_of(i, j))
            end do
            call pzelset(y, i, 1, of_x%descriptor, sum([(entry_of(i, j) * known(j), j = 1, order)]))
        end do
        factors(:size(entries)) = entries
        factors_single = cmplx(factors, kind=c_float)
        y_single = cmplx(y, kind=c_float)
        call pzgesv(order, 1, factors, 1, 1, of_a%descriptor, pivots, y, 1, 1, of_x%descriptor, info)
        call pcgesv(order, 1, factors_single, 1, 1, of_a%descriptor, pivots, y_single, 1, 1, of_x%descriptor, info)
        z = z + y(:size(z))
        c = c + y_single(:size(z))
    end subroutine

    subroutine count_right(grid)
        type(onward_grid), intent(in) :: grid
        type(onward_local_matrix) :: of_x, of_single
        complex(c_double), pointer, contiguous :: z(:)
        complex(c_float), pointer, contiguous :: c(:)
        integer :: i, right(2)
        of_x = onward_matrix_part(ow, x, grid)
        of_single = onward_matrix_part(ow, x_single, grid)
        call c_f_pointer(of_x%data, z, [of_x%rows * of_x%columns])
        call c_f_pointer(of_single%data, c, shape(z))
        right = 0
        do i = 1, order
            call pzelget("All", " ", y(1), z, i, 1, of_x%descriptor)
            call pcelget("All", " ", y_single(1), c, i, 1, of_x%descriptor)
            if (abs(y(1) - steps * known(i)) < 1d-10) right(1) = right(1) + 1
            if (abs(y_single(1) - steps * known(i)) < 1d-2) right(2) = right(2) + 1
        end do
        if (role%rank == 0) print "(i0, a, i0, a)", right(1), " and ", right(2), " are right"
    end subroutine

end module

program complex_solve
    use complex_problem
    implicit none
    type(c_ptr) :: options
    integer :: code

    options = onward_options_create()
    code = onward_set(options, "subtask_count", "8")
    code = onward_set(options, "step_count", "12")
    code = onward_set(options, "wants_finish", "yes")
    if (onward_start(options, ow) /= ONWARD_OK) error stop onward_text(c_null_ptr)
    code = onward_matrix_read_only(ow, "a", ONWARD_DOUBLE_COMPLEX, a)
    code = onward_matrix_protect(ow, "x", ONWARD_DOUBLE_COMPLEX, x)
    code = onward_matrix_protect(ow, "x_single", ONWARD_FLOAT_COMPLEX, x_single)
    do
        select case (onward_next(ow, role))
        case (ONWARD_STEP)
            code = onward_grid_run(ow, role, solve)
        case (ONWARD_FINISH)
            code = onward_grid_run(ow, role, count_right)
        case default
            exit
        end select
    end do
    if (onward_exit_code(onward_close(ow)) /= 0) stop 1
end program

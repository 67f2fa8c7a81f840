! waves.f90 - uses the module onward for each kind of state, with complex numbers. All values are small integers,
! so every sum is exact, and the final work prints the same line for any number of workers.
!
! The field has blocks of columns. The read-only weights have their rows dealt out, and some workers have none.
module wave_layouts
    use onward
    implicit none
    integer, parameter :: rows = 3, columns = 8, subtasks = 8
contains
    integer function by_columns(role, slabs)
        type(onward_role), intent(in) :: role
        type(onward_slab), intent(inout) :: slabs(:)
        call onward_slab_block(slabs(1), 2, columns, role%rank, role%size)
        by_columns = 1
    end function

    integer function rows_in_turn(role, slabs)
        type(onward_role), intent(in) :: role
        type(onward_slab), intent(inout) :: slabs(:)
        call onward_slab_cyclic(slabs(1), 1, rows, 1, role%rank, role%size)
        rows_in_turn = 1
    end function

    logical function is_not_three(workers)
        integer, intent(in) :: workers
        is_not_three = workers /= 3
    end function
end module

program waves
    use iso_c_binding ! gfortran 12 crashes on c_associated(a, c_loc(b)) if it has these only through another module.
    use wave_layouts
    use mpi
    implicit none
    complex(c_double), target :: even(2) = 0, odd(2) = 0
    type(c_ptr), target :: current
    type(c_ptr) :: options, ow
    type(onward_role) :: role
    complex(c_float), pointer :: counts(:)
    integer(c_int) :: field, weights, tally, status
    integer :: error

    call MPI_Init(error)
    options = onward_options_create()
    call check(onward_set(options, "subtask_count", "8"))
    call check(onward_set(options, "step_count", "12"))
    call check(onward_set(options, "wants_finish", "yes"))
    call check(onward_open(MPI_COMM_WORLD, options, ow))
    call onward_options_destroy(options)
    call onward_prefer_sizes(ow, is_not_three)
    current = c_loc(even)
    call check(onward_protect(ow, "echo", c_loc(current), ONWARD_DOUBLE_COMPLEX, [2], ONWARD_REPLICATED + ONWARD_BY_POINTER))
    call check(onward_alloc(ow, "tally", ONWARD_FLOAT_COMPLEX, [2], ONWARD_REPLICATED, tally))
    call check(onward_shard(ow, "field", ONWARD_DOUBLE_COMPLEX, [rows, columns], by_columns, field))
    call check(onward_shard_read_only(ow, "weights", ONWARD_FLOAT_COMPLEX, int([rows, 2], c_int64_t), rows_in_turn, weights))
    call check(onward_describe(ow, "field", "row, column", "V"))
    call c_f_pointer(onward_write(ow, tally), counts, [2])
    counts = (0, 1)
    do
        select case (onward_next(ow, role))
        case (ONWARD_STEP)
            call step()
        case (ONWARD_FINISH)
            call finish()
        case default
            exit
        end select
    end do
    status = onward_exit_code(onward_close(ow))
    call MPI_Finalize(error)
    if (status /= 0) stop 1

contains

    subroutine check(code)
        integer(c_int), intent(in) :: code
        if (code /= ONWARD_OK) error stop onward_error_name(code)
    end subroutine

    subroutine step()
        type(onward_slab) :: own, dealt
        complex(c_double), pointer, contiguous :: part(:, :), u(:, :), before(:), after(:)
        complex(c_float), pointer :: w(:, :), next(:)
        complex(c_double), target :: total(2)
        integer(c_int64_t) :: count, i, j
        integer(c_int64_t), target :: shared
        call onward_slab_block(own, 2, columns, role%rank, role%size)
        call onward_slab_cyclic(dealt, 1, rows, 1, role%rank, role%size)
        call c_f_pointer(onward_part(ow, field, count), part, [int(rows, c_int64_t), own%block(2)])
        call c_f_pointer(onward_part(ow, weights), w, [dealt%count(1), 2_c_int64_t])
        if (count /= size(part)) error stop "the part has another size than its slab"
        u(1:, own%start(2):) => part
        do i = 1, dealt%count(1)
            j = dealt%start(1) + (i - 1) * dealt%stride(1)
            if (role%step == 0) w(i, :) = cmplx(j, [1, 2], c_float)
            if (any(nint(real(w(i, :))) /= j .or. nint(aimag(w(i, :))) /= [1, 2])) error stop "the weights have moved"
        end do
        do j = lbound(u, 2), ubound(u, 2)
            u(:, j) = u(:, j) + cmplx([1, 2, 3], j, c_double)
        end do

        shared = merge(role%step, -1_c_int64_t, role%rank == 0)
        if (onward_share(ow, c_loc(shared), c_sizeof(shared)) /= ONWARD_OK) return
        total(1) = sum(u)
        call MPI_Allreduce(MPI_IN_PLACE, total, 1, MPI_DOUBLE_COMPLEX, MPI_SUM, onward_comm(role), error)
        if (.not. onward_poll(ow)) return
        call c_f_pointer(current, before, [2])
        current = merge(c_loc(odd), c_loc(even), c_associated(current, c_loc(even)))
        call c_f_pointer(current, after, [2])
        after(1) = before(1) + total(1)
        if (.not. sum_doubles(total)) return
        after(2) = before(2) + total(2) * shared
        call c_f_pointer(onward_read(ow, tally), counts, [2])
        call c_f_pointer(onward_write(ow, tally), next, [2])
        if (sum_floats(next)) next = next + counts
    end subroutine

    logical function sum_doubles(total)
        complex(c_double), target, intent(out) :: total(2)
        complex(c_double), pointer :: buffer(:)
        integer(c_int32_t) :: k, code
        code = onward_sum_begin(ow, ONWARD_DOUBLE_COMPLEX, 2_c_size_t)
        do k = role%first, role%first + role%count - 1
            call c_f_pointer(onward_sum_buffer(ow), buffer, [2])
            buffer = cmplx(k, [1, 2], c_double)
            code = onward_sum_add(ow, k, c_loc(buffer))
        end do
        sum_doubles = onward_sum_end(ow, c_loc(total)) == ONWARD_OK
    end function

    logical function sum_floats(total)
        complex(c_float), target, intent(out) :: total(2)
        complex(c_float), target :: several(2)
        integer(c_int32_t) :: k, span, code
        code = onward_sum_begin(ow, ONWARD_FLOAT_COMPLEX, 2_c_size_t)
        k = role%first
        do while (k < role%first + role%count)
            span = onward_sum_span(ow, k, role%first + role%count - k)
            several = span * cmplx([1, 2], -3, c_float)
            code = onward_sum_add_span(ow, k, span, c_loc(several))
            k = k + span
        end do
        sum_floats = onward_sum_end(ow, c_loc(total)) == ONWARD_OK
    end function

    subroutine finish()
        complex(c_double), pointer :: echo(:)
        call c_f_pointer(current, echo, [2])
        call c_f_pointer(onward_read(ow, tally), counts, [2])
        if (role%rank /= 0) return
        print "(*(i0, :, 1x))", nint(real(echo)), nint(aimag(echo)), nint(real(counts)), nint(aimag(counts))
        call onward_warn(ow, onward_version()//" in "//onward_run_directory(ow)//": "//onward_error_name(ONWARD_ERR_IO)// &
                         ", "//onward_error_message(ONWARD_OK)//".")
    end subroutine

end program

! served.f90 - a service in Fortran. Each worker sends the number 7, and the controller counts one step for the first.
module sevens
    use onward
    implicit none
    integer(c_int64_t), target :: steps = 0
contains
    integer(c_int64_t) function complete_steps(context) bind(c)
        type(c_ptr), value :: context
        integer(c_int64_t), pointer :: count
        call c_f_pointer(context, count)
        complete_steps = count
    end function

    subroutine list_members(context, members, count) bind(c)
        type(c_ptr), value :: context
        integer(c_int32_t), value :: count
        type(onward_member), intent(in) :: members(count)
        if (members(count)%works) print "(i0, 2a)", count, " workers on ", onward_string(members(count)%host)
    end subroutine

    subroutine take_request(context, member, number, size) bind(c)
        type(c_ptr), value :: context
        integer(c_int32_t), value :: member
        integer(c_int), intent(in) :: number
        integer(c_size_t), value :: size
        if (number == 7 .and. size == c_sizeof(number)) steps = 1
    end subroutine

    subroutine take_answer(context, bytes, size) bind(c)
        type(c_ptr), value :: context, bytes
        integer(c_size_t), value :: size
    end subroutine

    subroutine note_change(context) bind(c)
        type(c_ptr), value :: context
    end subroutine
end module

program served
    use sevens
    implicit none
    type(onward_service), target :: service
    type(c_ptr) :: options, ow
    type(onward_role) :: role
    integer(c_int), target :: seven = 7
    integer(c_int) :: code

    service = onward_service(c_loc(steps), c_funloc(complete_steps), c_funloc(list_members), c_funloc(take_request), &
                             c_funloc(complete_steps), c_funloc(take_answer), c_funloc(note_change))
    options = onward_options_create()
    code = onward_set(options, "subtask_count", "2")
    code = onward_set(options, "step_count", "1")
    call onward_set_service(options, service)
    if (onward_start(options, ow) /= ONWARD_OK) error stop onward_text(c_null_ptr)
    do while (onward_next(ow, role) == ONWARD_STEP)
        code = onward_send(ow, 0, c_loc(seven), c_sizeof(seven))
        do while (onward_poll(ow))
        end do
    end do
    if (onward_exit_code(onward_close(ow)) /= 0) stop 1
end program

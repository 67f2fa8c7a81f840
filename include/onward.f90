! onward.f90 - the module onward: an MPI loop in Fortran that outlives its processes.
!
! Compile it with your program: mpifort onward.f90 heat.f90 $(pkg-config --libs onward)
!
! The procedures are those of onward.h, which has the contract of each. They differ in these ways:
! - Text is a character string.
! - An array is passed as c_loc(array), so it needs the attribute target. With ONWARD_BY_POINTER pass
!   c_loc(address), where `address' is a type(c_ptr) that holds c_loc of the current array.
! - onward_read, onward_write, onward_part and onward_sum_buffer return an address. c_f_pointer makes an array of it.
! - Extents, a slab's dimensions and the names of onward_describe are in Fortran's order, as in shape(array).
!   A checkpoint shows them in reverse order, as HDF5 does for Fortran.
! - A slab counts its dimensions and its start from 1. Ranks, steps and subtasks count from 0, as in C.
! - Callbacks are ordinary functions without a context, best those of a module.
! - A communicator is an integer of `use mpi', or the %mpi_val of `use mpi_f08'. onward_comm(role) is the workers'.
! - Options come from onward_options_create, and are set by onward_set and onward_set_service.
! - Fortran ignores case, so onward_ok is onward_goes_on here, and onward_finish is onward_finish_task.
module onward
    use, intrinsic :: iso_c_binding
    implicit none
    private :: options_head, callback, call_layout, call_good_size
    private :: terminated, dims_of, turn_slab, reversed_names
    private :: protect_32, protect_64, alloc_32, alloc_64, shard, shard_32, shard_64, read_only_32, read_only_64
    private :: block_32, block_64, cyclic_32, cyclic_64

    enum, bind(c)
        enumerator :: ONWARD_OK = 0, ONWARD_ERR_ARGUMENT = -1, ONWARD_ERR_MEMORY = -2, ONWARD_ERR_MPI = -3
        enumerator :: ONWARD_ERR_NO_FAULT_TOLERANCE = -4, ONWARD_ERR_LOST = -5, ONWARD_ERR_ORDER = -6
        enumerator :: ONWARD_ERR_INPUT = -7, ONWARD_ERR_IO = -8, ONWARD_ERR_NO_SPACE = -9, ONWARD_ERR_CORRUPT = -10
        enumerator :: ONWARD_ERR_NOT_FOUND = -11, ONWARD_ERR_IN_USE = -12, ONWARD_ERR_OTHER_TASK = -13
        enumerator :: ONWARD_ERR_FENCED = -14, ONWARD_ERR_TOO_FEW = -15, ONWARD_ERR_STOPPED = -16
        enumerator :: ONWARD_ERR_GAVE_UP = -17, ONWARD_ERR_LIMIT = -18, ONWARD_ERR_TIMEOUT = -19
        enumerator :: ONWARD_DONE = 0, ONWARD_STEP, ONWARD_FINISH
        enumerator :: ONWARD_FLOAT = 1, ONWARD_DOUBLE, ONWARD_INT32, ONWARD_INT64, ONWARD_UINT64, ONWARD_BYTE
        enumerator :: ONWARD_FLOAT_COMPLEX, ONWARD_DOUBLE_COMPLEX
        enumerator :: ONWARD_REPLICATED = 1, ONWARD_ATOMIC = 2, ONWARD_SHARDED = 4, ONWARD_BY_POINTER = 8
        enumerator :: ONWARD_UNTIL_FINISH = 999999999
        enumerator :: ONWARD_MAX_DIMS = 8, ONWARD_MAX_ARRAYS = 256, ONWARD_MAX_NAME_BYTES = 64
        enumerator :: ONWARD_MAX_SLABS = 64, ONWARD_MAX_ALL_SLABS = 2**20, ONWARD_MAX_MESSAGE_BYTES = 65000
    end enum

    type, bind(c) :: onward_role
        type(c_ptr) :: comm
        integer(c_int) :: rank, size
        integer(c_int32_t) :: first, count
        integer(c_int64_t) :: step, epoch
        logical(c_bool) :: changed
    end type

    ! A new slab is the first element of an array.
    type, bind(c) :: onward_slab
        integer(c_int64_t), dimension(ONWARD_MAX_DIMS) :: start = 1, stride = 1, count = 1, block = 1
    end type

    ! A service's callbacks are c_funloc of procedures with bind(c), and have the arguments that onward.h gives.
    type, bind(c) :: onward_service
        type(c_ptr) :: context = c_null_ptr
        type(c_funptr) :: lead, members, request, serve, answer, changed, idle = c_null_funptr
    end type
    type, bind(c) :: onward_member
        integer(c_int32_t) :: member
        logical(c_bool) :: works
        type(c_ptr) :: host ! for onward_string
    end type

    ! The fields of struct onward_options up to `size', whose places no release changes.
    type, bind(c) :: options_head
        type(c_ptr) :: task, directory, local_directory
        integer(c_int32_t) :: subtask_count
        integer(c_int64_t) :: step_count
        integer(c_int) :: min_workers, max_workers, spare_count, replace
        type(c_ptr) :: hosts
        integer(c_int64_t) :: checkpoint_steps
        real(c_double) :: checkpoint_s
        logical(c_bool) :: checkpoint_auto
        integer(c_int64_t) :: local_steps
        integer(c_int) :: checkpoint_keep
        integer(c_int64_t) :: checkpoint_keep_every
        type(c_ptr) :: checkpoint_keep_best
        real(c_double) :: end_time_s
        logical(c_bool) :: wants_finish, wants_ft
        real(c_double) :: reform_limit_s
        type(c_ptr) :: inject, program, service
        integer(c_int64_t) :: size
    end type

    abstract interface
        integer function onward_layout(role, slabs)
            import
            type(onward_role), intent(in) :: role
            type(onward_slab), intent(inout) :: slabs(:)
        end function
        logical function onward_good_size(workers)
            integer, intent(in) :: workers
        end function
    end interface
    ! The context of the library's calls of call_layout and call_good_size.
    type :: callback
        procedure(onward_layout), pointer, nopass :: layout => null()
        procedure(onward_good_size), pointer, nopass :: is_good => null()
        integer :: ndims = 0
    end type

    ! Extents may be integers of 32 or 64 bits.
    interface onward_protect
        module procedure protect_32, protect_64
    end interface
    interface onward_alloc
        module procedure alloc_32, alloc_64
    end interface
    interface onward_shard
        module procedure shard_32, shard_64
    end interface
    interface onward_shard_read_only
        module procedure read_only_32, read_only_64
    end interface
    interface onward_slab_block
        module procedure block_32, block_64
    end interface
    interface onward_slab_cyclic
        module procedure cyclic_32, cyclic_64
    end interface

    interface
        type(c_ptr) function onward_options_create() bind(c)
            import
        end function
        subroutine onward_options_destroy(options) bind(c)
            import
            type(c_ptr), value :: options
        end subroutine
        integer(c_int) function onward_start(options, ow) bind(c)
            import
            type(c_ptr), value :: options
            type(c_ptr), intent(out) :: ow
        end function
        logical(c_bool) function onward_is_controller(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_next(ow, role) bind(c)
            import
            type(c_ptr), value :: ow
            type(onward_role), intent(inout) :: role
        end function
        logical(c_bool) function onward_goes_on(ow) bind(c, name="onward_ok")
            import
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_sum_begin(ow, type, length) bind(c)
            import
            type(c_ptr), value :: ow
            integer(c_int), value :: type
            integer(c_size_t), value :: length
        end function
        integer(c_int) function onward_sum_add(ow, subtask, contribution) bind(c)
            import
            type(c_ptr), value :: ow, contribution
            integer(c_int32_t), value :: subtask
        end function
        integer(c_int) function onward_sum_end(ow, total) bind(c)
            import
            type(c_ptr), value :: ow, total
        end function
        integer(c_int) function onward_busy(ow, seconds) bind(c)
            import
            type(c_ptr), value :: ow
            real(c_double), value :: seconds
        end function
        subroutine onward_mark_wait(ow, waits) bind(c)
            import
            type(c_ptr), value :: ow
            logical(c_bool), value :: waits
        end subroutine
        integer(c_int) function onward_discard(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_finish_task(ow) bind(c, name="onward_finish")
            import
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_close(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_exit_code(error) bind(c)
            import
            integer(c_int), value :: error
        end function
        integer(c_int) function onward_control(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end function
        type(c_ptr) function onward_read(ow, array) bind(c)
            import
            type(c_ptr), value :: ow
            integer(c_int), value :: array
        end function
        type(c_ptr) function onward_write(ow, array) bind(c)
            import
            type(c_ptr), value :: ow
            integer(c_int), value :: array
        end function
        type(c_ptr) function onward_sum_buffer(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end function
        integer(c_int32_t) function onward_sum_span(ow, subtask, most) bind(c)
            import
            type(c_ptr), value :: ow
            integer(c_int32_t), value :: subtask, most
        end function
        integer(c_int) function onward_sum_add_span(ow, subtask, span, contribution) bind(c)
            import
            type(c_ptr), value :: ow, contribution
            integer(c_int32_t), value :: subtask, span
        end function
        logical(c_bool) function onward_poll(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end function
        logical(c_bool) function onward_waiting(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end function
        integer(c_int) function onward_send(ow, member, bytes, size) bind(c)
            import
            type(c_ptr), value :: ow, bytes
            integer(c_int32_t), value :: member
            integer(c_size_t), value :: size
        end function
        integer(c_int) function onward_share(ow, bytes, size) bind(c)
            import
            type(c_ptr), value :: ow, bytes
            integer(c_size_t), value :: size
        end function
        subroutine onward_verify_states_only(ow) bind(c)
            import
            type(c_ptr), value :: ow
        end subroutine
    end interface

    ! The functions of C that need a conversion. They are public only because gfortran warns of private ones.
    interface
        integer(c_int) function onward_c_set(options, name, value) bind(c, name="onward_set")
            import
            type(c_ptr), value :: options
            character(c_char), intent(in) :: name(*), value(*)
        end function
        integer(c_int) function onward_c_protect(ow, name, data, type, ndims, dims, flags) &
                bind(c, name="onward_protect")
            import
            type(c_ptr), value :: ow, data
            character(c_char), intent(in) :: name(*)
            integer(c_int), value :: type, ndims, flags
            integer(c_int64_t), intent(in) :: dims(*)
        end function
        type(c_ptr) function onward_c_text(ow) bind(c, name="onward_text")
            import
            type(c_ptr), value :: ow
        end function
        subroutine onward_c_give_up(ow, code, text) bind(c, name="onward_give_up")
            import
            type(c_ptr), value :: ow
            integer(c_int), value :: code
            character(c_char), intent(in) :: text(*)
        end subroutine
        subroutine onward_c_fail(ow, text) bind(c, name="onward_fail")
            import
            type(c_ptr), value :: ow
            character(c_char), intent(in) :: text(*)
        end subroutine
        integer(c_int) function onward_c_metric(ow, name, value) bind(c, name="onward_metric")
            import
            type(c_ptr), value :: ow
            character(c_char), intent(in) :: name(*)
            real(c_double), value :: value
        end function
        integer(c_int) function onward_c_comm(comm) bind(c, name="MPI_Comm_c2f")
            import
            type(c_ptr), value :: comm
        end function
        integer(c_int) function onward_c_open(base, options, size, ow) bind(c, name="onward_open_sized")
            import
            type(c_ptr), value :: base, options
            integer(c_size_t), value :: size
            type(c_ptr), intent(out) :: ow
        end function
        integer(c_int) function onward_c_alloc(ow, name, type, ndims, dims, flags, array) bind(c, name="onward_alloc")
            import
            type(c_ptr), value :: ow
            character(c_char), intent(in) :: name(*)
            integer(c_int), value :: type, ndims, flags
            integer(c_int64_t), intent(in) :: dims(*)
            integer(c_int), intent(inout) :: array
        end function
        integer(c_int) function onward_c_shard(ow, name, type, ndims, dims, layout, context, array) &
                bind(c, name="onward_shard")
            import
            type(c_ptr), value :: ow, context
            character(c_char), intent(in) :: name(*)
            integer(c_int), value :: type, ndims
            integer(c_int64_t), intent(in) :: dims(*)
            type(c_funptr), value :: layout
            integer(c_int), intent(inout) :: array
        end function
        integer(c_int) function onward_c_shard_read_only(ow, name, type, ndims, dims, layout, context, array) &
                bind(c, name="onward_shard_read_only")
            import
            type(c_ptr), value :: ow, context
            character(c_char), intent(in) :: name(*)
            integer(c_int), value :: type, ndims
            integer(c_int64_t), intent(in) :: dims(*)
            type(c_funptr), value :: layout
            integer(c_int), intent(inout) :: array
        end function
        subroutine onward_c_prefer_sizes(ow, is_good, context) bind(c, name="onward_prefer_sizes")
            import
            type(c_ptr), value :: ow, context
            type(c_funptr), value :: is_good
        end subroutine
        type(c_ptr) function onward_c_part(ow, array, count) bind(c, name="onward_part")
            import
            type(c_ptr), value :: ow
            integer(c_int), value :: array
            integer(c_int64_t), intent(out) :: count
        end function
        integer(c_int) function onward_c_describe(ow, name, dimensions, unit) bind(c, name="onward_describe")
            import
            type(c_ptr), value :: ow
            character(c_char), intent(in) :: name(*), dimensions(*), unit(*)
        end function
        subroutine onward_c_block(slab, d, extent, rank, size) bind(c, name="onward_slab_block")
            import
            type(onward_slab), intent(inout) :: slab
            integer(c_int), value :: d, rank, size
            integer(c_int64_t), value :: extent
        end subroutine
        subroutine onward_c_cyclic(slab, d, extent, block, rank, size) bind(c, name="onward_slab_cyclic")
            import
            type(onward_slab), intent(inout) :: slab
            integer(c_int), value :: d, rank, size
            integer(c_int64_t), value :: extent, block
        end subroutine
        subroutine onward_c_warn(ow, text) bind(c, name="onward_warn")
            import
            type(c_ptr), value :: ow
            character(c_char), intent(in) :: text(*)
        end subroutine
        type(c_ptr) function onward_c_run_directory(ow) bind(c, name="onward_run_directory")
            import
            type(c_ptr), value :: ow
        end function
        type(c_ptr) function onward_c_error_name(error) bind(c, name="onward_error_name")
            import
            integer(c_int), value :: error
        end function
        type(c_ptr) function onward_c_error_message(error) bind(c, name="onward_error_message")
            import
            integer(c_int), value :: error
        end function
        type(c_ptr) function onward_c_version() bind(c, name="onward_version")
            import
        end function
        type(c_ptr) function onward_c_comm_from_fortran(comm) bind(c, name="MPI_Comm_f2c")
            import
            integer(c_int), value :: comm
        end function
        integer(c_size_t) function onward_c_length(text) bind(c, name="strlen")
            import
            type(c_ptr), value :: text
        end function
    end interface

contains

    function terminated(text) result(bytes)
        character(*), intent(in) :: text
        character(len_trim(text) + 1, c_char) :: bytes
        bytes = trim(text)//c_null_char
    end function

    ! The library takes the extents as unsigned, and refuses 0.
    function dims_of(extents) result(dims)
        integer(c_int64_t), intent(in) :: extents(:)
        integer(c_int64_t) :: dims(size(extents))
        dims = max(extents(size(extents):1:-1), 0_c_int64_t)
    end function

    integer(c_int) function onward_set(options, name, value)
        type(c_ptr), intent(in) :: options
        character(*), intent(in) :: name, value
        onward_set = onward_c_set(options, terminated(name), terminated(value))
    end function

    !> The service needs the attribute target, and must stay valid until onward_close.
    subroutine onward_set_service(options, service)
        type(c_ptr), intent(in) :: options
        type(onward_service), pointer, intent(in) :: service
        type(options_head), pointer :: head
        call c_f_pointer(options, head)
        head%service = c_loc(service)
    end subroutine

    !> Call MPI_Init first, or else use onward_start.
    integer(c_int) function onward_open(base, options, ow)
        integer, intent(in) :: base
        type(c_ptr), intent(in) :: options
        type(c_ptr), intent(out) :: ow
        type(options_head), pointer :: head
        if (c_associated(options)) then
            call c_f_pointer(options, head)
            onward_open = onward_c_open(onward_c_comm_from_fortran(int(base, c_int)), options, &
                                        int(head%size, c_size_t), ow)
        else
            onward_open = onward_start(options, ow) ! refuses, and says why
        end if
    end function

    integer(c_int) function protect_32(ow, name, data, type, extents, flags)
        type(c_ptr), intent(in) :: ow, data
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type, flags
        integer(c_int32_t), intent(in) :: extents(:)
        protect_32 = protect_64(ow, name, data, type, int(extents, c_int64_t), flags)
    end function

    integer(c_int) function protect_64(ow, name, data, type, extents, flags)
        type(c_ptr), intent(in) :: ow, data
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type, flags
        integer(c_int64_t), intent(in) :: extents(:)
        protect_64 = onward_c_protect(ow, terminated(name), data, type, size(extents, kind=c_int), &
                                      dims_of(extents), flags)
    end function

    integer(c_int) function alloc_32(ow, name, type, extents, flags, array)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type, flags
        integer(c_int32_t), intent(in) :: extents(:)
        integer(c_int), intent(out) :: array
        alloc_32 = alloc_64(ow, name, type, int(extents, c_int64_t), flags, array)
    end function

    integer(c_int) function alloc_64(ow, name, type, extents, flags, array)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type, flags
        integer(c_int64_t), intent(in) :: extents(:)
        integer(c_int), intent(out) :: array
        array = -1
        alloc_64 = onward_c_alloc(ow, terminated(name), type, size(extents, kind=c_int), dims_of(extents), flags, array)
    end function

    ! The program's layout gets its slabs in Fortran's order and from 1, and the library gets them back as in C.
    integer(c_int) function call_layout(address, role, slabs) bind(c, name="")
        type(c_ptr), value :: address
        type(onward_role), intent(in) :: role
        type(onward_slab), intent(inout) :: slabs(ONWARD_MAX_SLABS)
        type(callback), pointer :: context
        call c_f_pointer(address, context)
        call turn_slab(slabs, context%ndims, 1)
        call_layout = int(context%layout(role, slabs), c_int)
        call turn_slab(slabs, context%ndims, -1)
    end function

    elemental subroutine turn_slab(slab, n, shift)
        type(onward_slab), intent(inout) :: slab
        integer, intent(in) :: n, shift
        slab%start(:n) = slab%start(n:1:-1) + shift
        slab%stride(:n) = slab%stride(n:1:-1)
        slab%count(:n) = slab%count(n:1:-1)
        slab%block(:n) = slab%block(n:1:-1)
    end subroutine

    ! The library calls the layout until onward_close, so the few bytes of the context stay allocated.
    integer(c_int) function shard(c_call, ow, name, type, extents, layout, array)
        procedure(onward_c_shard) :: c_call
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type
        integer(c_int64_t), intent(in) :: extents(:)
        procedure(onward_layout) :: layout
        integer(c_int), intent(out) :: array
        type(callback), pointer :: context
        allocate (context)
        context%layout => layout
        context%ndims = size(extents)
        array = -1
        shard = c_call(ow, terminated(name), type, size(extents, kind=c_int), dims_of(extents), &
                       c_funloc(call_layout), c_loc(context), array)
    end function

    integer(c_int) function shard_32(ow, name, type, extents, layout, array)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type
        integer(c_int32_t), intent(in) :: extents(:)
        procedure(onward_layout) :: layout
        integer(c_int), intent(out) :: array
        shard_32 = shard(onward_c_shard, ow, name, type, int(extents, c_int64_t), layout, array)
    end function

    integer(c_int) function shard_64(ow, name, type, extents, layout, array)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type
        integer(c_int64_t), intent(in) :: extents(:)
        procedure(onward_layout) :: layout
        integer(c_int), intent(out) :: array
        shard_64 = shard(onward_c_shard, ow, name, type, extents, layout, array)
    end function

    integer(c_int) function read_only_32(ow, name, type, extents, layout, array)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type
        integer(c_int32_t), intent(in) :: extents(:)
        procedure(onward_layout) :: layout
        integer(c_int), intent(out) :: array
        read_only_32 = shard(onward_c_shard_read_only, ow, name, type, int(extents, c_int64_t), layout, array)
    end function

    integer(c_int) function read_only_64(ow, name, type, extents, layout, array)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        integer(c_int), intent(in) :: type
        integer(c_int64_t), intent(in) :: extents(:)
        procedure(onward_layout) :: layout
        integer(c_int), intent(out) :: array
        read_only_64 = shard(onward_c_shard_read_only, ow, name, type, extents, layout, array)
    end function

    subroutine block_32(slab, d, extent, rank, size)
        type(onward_slab), intent(inout) :: slab
        integer, intent(in) :: d, rank, size
        integer(c_int32_t), intent(in) :: extent
        call block_64(slab, d, int(extent, c_int64_t), rank, size)
    end subroutine

    subroutine block_64(slab, d, extent, rank, size)
        type(onward_slab), intent(inout) :: slab
        integer, intent(in) :: d, rank, size
        integer(c_int64_t), intent(in) :: extent
        call onward_c_block(slab, int(d - 1, c_int), extent, int(rank, c_int), int(size, c_int))
        slab%start(d) = slab%start(d) + 1
    end subroutine

    subroutine cyclic_32(slab, d, extent, block, rank, size)
        type(onward_slab), intent(inout) :: slab
        integer, intent(in) :: d, rank, size
        integer(c_int32_t), intent(in) :: extent, block
        call cyclic_64(slab, d, int(extent, c_int64_t), int(block, c_int64_t), rank, size)
    end subroutine

    subroutine cyclic_64(slab, d, extent, block, rank, size)
        type(onward_slab), intent(inout) :: slab
        integer, intent(in) :: d, rank, size
        integer(c_int64_t), intent(in) :: extent, block
        call onward_c_cyclic(slab, int(d - 1, c_int), extent, block, int(rank, c_int), int(size, c_int))
        slab%start(d) = slab%start(d) + 1
    end subroutine

    !> An empty part has an address too, because c_f_pointer takes no null pointer.
    type(c_ptr) function onward_part(ow, array, count)
        type(c_ptr), intent(in) :: ow
        integer(c_int), intent(in) :: array
        integer(c_int64_t), intent(out), optional :: count
        integer(c_int64_t) :: elements
        complex(c_double), target, save :: nothing
        onward_part = onward_c_part(ow, array, elements)
        if (elements == 0) onward_part = c_loc(nothing)
        if (present(count)) count = elements
    end function

    logical(c_bool) function call_good_size(address, workers) bind(c, name="")
        type(c_ptr), value :: address
        integer(c_int), value :: workers
        type(callback), pointer :: context
        call c_f_pointer(address, context)
        call_good_size = .true.
        if (associated(context%is_good)) call_good_size = context%is_good(int(workers))
    end function

    !> Without is_good all sizes are good.
    subroutine onward_prefer_sizes(ow, is_good)
        type(c_ptr), intent(in) :: ow
        procedure(onward_good_size), optional :: is_good
        type(callback), target :: context
        if (present(is_good)) context%is_good => is_good
        call onward_c_prefer_sizes(ow, c_funloc(call_good_size), c_loc(context))
    end subroutine

    recursive function reversed_names(names) result(turned)
        character(*), intent(in) :: names
        character(:), allocatable :: turned
        integer :: comma
        comma = index(names, ",", back=.true.)
        turned = trim(adjustl(names(comma + 1:)))
        if (comma > 0) turned = turned//","//reversed_names(names(:comma - 1))
    end function

    integer(c_int) function onward_describe(ow, name, dimensions, unit)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name, dimensions, unit
        onward_describe = onward_c_describe(ow, terminated(name), terminated(reversed_names(dimensions)), &
                                            terminated(unit))
    end function

    integer(c_int) function onward_metric(ow, name, value)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: name
        real(c_double), intent(in) :: value
        onward_metric = onward_c_metric(ow, terminated(name), value)
    end function

    subroutine onward_give_up(ow, code, text)
        type(c_ptr), intent(in) :: ow
        integer(c_int), intent(in) :: code
        character(*), intent(in) :: text
        call onward_c_give_up(ow, code, terminated(text))
    end subroutine

    subroutine onward_fail(ow, text)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: text
        call onward_c_fail(ow, terminated(text))
    end subroutine

    subroutine onward_warn(ow, text)
        type(c_ptr), intent(in) :: ow
        character(*), intent(in) :: text
        call onward_c_warn(ow, terminated(text))
    end subroutine

    !> Converts a string of C.
    function onward_string(address) result(text)
        type(c_ptr), intent(in) :: address
        character(:), allocatable :: text
        character(c_char), pointer :: bytes(:)
        call c_f_pointer(address, bytes, [onward_c_length(address)])
        text = transfer(bytes, repeat(" ", size(bytes)))
    end function

    !> Why the last call failed; c_null_ptr in place of ow: the last onward_start, onward_open or onward_set.
    function onward_text(ow) result(text)
        type(c_ptr), intent(in) :: ow
        character(:), allocatable :: text
        text = onward_string(onward_c_text(ow))
    end function

    function onward_run_directory(ow) result(text)
        type(c_ptr), intent(in) :: ow
        character(:), allocatable :: text
        text = onward_string(onward_c_run_directory(ow))
    end function

    function onward_error_name(error) result(text)
        integer(c_int), intent(in) :: error
        character(:), allocatable :: text
        text = onward_string(onward_c_error_name(error))
    end function

    function onward_error_message(error) result(text)
        integer(c_int), intent(in) :: error
        character(:), allocatable :: text
        text = onward_string(onward_c_error_message(error))
    end function

    function onward_version() result(text)
        character(:), allocatable :: text
        text = onward_string(onward_c_version())
    end function

    integer function onward_comm(role)
        type(onward_role), intent(in) :: role
        onward_comm = onward_c_comm(role%comm)
    end function

end module

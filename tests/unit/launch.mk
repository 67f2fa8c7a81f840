unit_tests += \
	tests/unit/cli/doctor/test_hiding \
	tests/unit/cli/view/test_answer \
	tests/unit/launch/detect/test_beats \
	tests/unit/cli/drill/test_drill \
	tests/unit/cli/drill/test_drill_parts \
	tests/unit/launch/detect/test_exits \
	tests/unit/apps/farm/commands/test_commands \
	tests/unit/apps/farm/commands/test_quoting \
	tests/unit/launch/detect/test_hangs \
	tests/unit/launch/hosts/test_command \
	tests/unit/launch/hosts/test_hosts \
	tests/unit/launch/hosts/test_keepalive \
	tests/unit/launch/hosts/test_network \
	tests/unit/launch/detect/test_listen \
	tests/unit/cli/verbs/test_options \
	tests/unit/launch/batch/test_line_match \
	tests/unit/launch/lsf/test_lsf \
	tests/unit/launch/pbs/test_pbs \
	tests/unit/launch/task/test_notify \
	tests/unit/launch/supervise/test_plain \
	tests/unit/launch/job_step/test_job_step \
	tests/unit/launch/recipe/test_recipe \
	tests/unit/launch/slurm/test_slurm \
	tests/unit/launch/slurm/test_slurm_ask \
	tests/unit/launch/slurm/test_slurm_news \
	tests/unit/launch/slurm/test_slurm_reach \
	tests/unit/cli/drill/test_output_files \
	tests/unit/cli/drill/test_strike \
	tests/unit/cli/base/test_nearest \
	tests/unit/cli/top/test_screen \
	tests/unit/cli/view/test_rank_story \
	tests/unit/cli/view/test_text \
	tests/unit/launch/follow/test_failure \
	tests/unit/launch/detect/test_unheard
tests_unit_apps_farm_commands_test_commands_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_apps_farm_commands_test_commands_LDADD = libcli.la $(store_test_ldadd)
tests_unit_apps_farm_commands_test_quoting_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_apps_farm_commands_test_quoting_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_doctor_test_hiding_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_doctor_test_hiding_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_view_test_answer_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_view_test_answer_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_drill_test_drill_SOURCES = tests/unit/cli/drill/test_drill.c tests/unit/store/rundir_fixture.h
tests_unit_cli_drill_test_drill_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_drill_test_drill_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_drill_test_output_files_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_drill_test_output_files_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_drill_test_drill_parts_SOURCES = tests/unit/cli/drill/test_drill_parts.c
tests_unit_cli_drill_test_drill_parts_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_drill_test_drill_parts_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_hosts_test_command_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_hosts_test_command_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_hosts_test_hosts_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_hosts_test_hosts_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_hosts_test_network_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_hosts_test_network_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_hosts_test_keepalive_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_hosts_test_keepalive_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_detect_test_beats_SOURCES = tests/unit/launch/detect/test_beats.c tests/unit/launch/detect/beats_fixture.h
tests_unit_launch_detect_test_exits_SOURCES = tests/unit/launch/detect/test_exits.c tests/unit/launch/detect/beats_fixture.h
tests_unit_launch_detect_test_exits_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_detect_test_exits_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_detect_test_hangs_SOURCES = tests/unit/launch/detect/test_hangs.c tests/unit/launch/detect/beats_fixture.h
tests_unit_launch_detect_test_hangs_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_detect_test_hangs_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_detect_test_beats_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_detect_test_beats_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_detect_test_listen_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_detect_test_listen_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_verbs_test_options_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_verbs_test_options_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_lsf_test_lsf_SOURCES = tests/unit/launch/lsf/test_lsf.c tests/unit/launch/commands_fixture.h
tests_unit_launch_lsf_test_lsf_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_lsf_test_lsf_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_pbs_test_pbs_SOURCES = tests/unit/launch/pbs/test_pbs.c tests/unit/launch/commands_fixture.h
tests_unit_launch_pbs_test_pbs_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_pbs_test_pbs_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_supervise_test_plain_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_supervise_test_plain_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_batch_test_line_match_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_batch_test_line_match_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_slurm_test_slurm_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_slurm_test_slurm_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_recipe_test_recipe_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags) -DSHIPPED_RECIPES='"$(abs_srcdir)/share/recipes"'
tests_unit_launch_recipe_test_recipe_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_job_step_test_job_step_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_job_step_test_job_step_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_slurm_test_slurm_ask_SOURCES = tests/unit/launch/slurm/test_slurm_ask.c tests/unit/launch/slurm/slurm_fixture.h
tests_unit_launch_slurm_test_slurm_ask_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_slurm_test_slurm_ask_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_slurm_test_slurm_news_SOURCES = tests/unit/launch/slurm/test_slurm_news.c \
	tests/unit/launch/slurm/slurm_fixture.h src/launch/slurm/slurm_news.c
tests_unit_launch_slurm_test_slurm_news_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags) -DSLURM_NEWS_INTERVAL_S=0.1
tests_unit_launch_slurm_test_slurm_news_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_slurm_test_slurm_reach_SOURCES = tests/unit/launch/slurm/test_slurm_reach.c tests/unit/launch/slurm/slurm_fixture.h
tests_unit_launch_slurm_test_slurm_reach_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_slurm_test_slurm_reach_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_drill_test_strike_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_drill_test_strike_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_base_test_nearest_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_base_test_nearest_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_top_test_screen_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_top_test_screen_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_view_test_rank_story_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_view_test_rank_story_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_follow_test_failure_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_follow_test_failure_LDADD = libcli.la $(store_test_ldadd)
tests_unit_cli_view_test_text_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_cli_view_test_text_LDADD = libcli.la $(store_test_ldadd)
tests_unit_launch_detect_test_unheard_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_launch_detect_test_unheard_LDADD = libcli.la $(store_test_ldadd)
script_tests += tests/unit/host/keeper/keeper.sh tests/unit/cli/verbs/complete.sh tests/unit/cli/verbs/help.sh tests/unit/cli/verbs/tidy.sh tests/unit/launch/lsf/lsf.sh tests/unit/launch/pbs/pbs.sh \
	tests/unit/launch/batch/job_lines.sh tests/unit/launch/slurm/supervise_slurm.sh tests/unit/launch/supervise/supervise.sh \
	tests/unit/launch/supervise/supervise_silence.sh tests/unit/launch/supervise/supervise_hosts.sh tests/unit/launch/supervise/supervise_owner.sh \
	tests/unit/launch/supervise/supervise_waits.sh
tests_unit_launch_task_test_notify_SOURCES = tests/unit/launch/task/test_notify.c src/launch/task/notify.c
tests_unit_launch_task_test_notify_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags) \
	-DNOTIFY_LIMIT_S=0.5 -DNOTIFY_GATHER_S=1000.0 -DNOTIFY_APART_S=1000.0
tests_unit_launch_task_test_notify_LDADD = libcli.la $(store_test_ldadd)
script_tests += tests/unit/launch/supervise/notify.sh tests/unit/launch/follow/monitor.sh
script_tests += tests/unit/cli/report/report.sh tests/unit/cli/report/report_page.sh
EXTRA_DIST += tests/unit/cli/report/report_lib.sh
unit_tests += tests/unit/host/keeper/test_channel
tests_unit_host_keeper_test_channel_CPPFLAGS = $(libhost_la_CPPFLAGS) $(unit_cflags)
tests_unit_host_keeper_test_channel_LDADD = libhost.la $(store_test_ldadd)
unit_tests += tests/unit/host/setup/test_local_ranks
tests_unit_host_setup_test_local_ranks_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(unit_cflags)
tests_unit_host_setup_test_local_ranks_LDADD = libcli.la $(store_test_ldadd)
unit_tests += tests/unit/host/setup/test_own_mpi
tests_unit_host_setup_test_own_mpi_CPPFLAGS = $(libhost_la_CPPFLAGS) $(unit_cflags)
tests_unit_host_setup_test_own_mpi_LDADD = libhost.la $(store_test_ldadd)

# man: the pages. Each verb of onward has one, man/onward-VERB.man, which takes the options that several
# verbs share from man/part-*.man: `.so FILE' stands for the text of that file, and
# `.so FILE NAME...' for that text without those options. A NAME such as -d takes only the letter away.
dist_man_MANS = man/onward.1 man/onward-prterun.1 man/onward.h.3 man/onward_world.h.3 man/onward-files.5 man/onward-recovery.7
man_parts = \
	man/part-asking.man \
	man/part-hosts.man \
	man/part-job.man \
	man/part-losses.man \
	man/part-mpirun.man \
	man/part-name.man \
	man/part-output.man \
	man/part-plain.man \
	man/part-recipe.man \
	man/part-steps.man \
	man/part-task.man \
	man/part-torchrun.man \
	man/part-trials.man
verb_pages = \
	man/onward-accelerate.1 \
	man/onward-attach.1 \
	man/onward-checkpoint.1 \
	man/onward-ckpt.1 \
	man/onward-deepspeed.1 \
	man/onward-doctor.1 \
	man/onward-drain.1 \
	man/onward-drill.1 \
	man/onward-exec.1 \
	man/onward-farm.1 \
	man/onward-gang.1 \
	man/onward-gc.1 \
	man/onward-ibrun.1 \
	man/onward-import.1 \
	man/onward-join.1 \
	man/onward-mpiexec.hydra.1 \
	man/onward-mpirun.1 \
	man/onward-predict.1 \
	man/onward-python.1 \
	man/onward-report.1 \
	man/onward-resume.1 \
	man/onward-rm.1 \
	man/onward-run.1 \
	man/onward-scale.1 \
	man/onward-srun.1 \
	man/onward-stacks.1 \
	man/onward-status.1 \
	man/onward-stop.1 \
	man/onward-submit.1 \
	man/onward-top.1 \
	man/onward-torchrun.1 \
	man/onward-train.1 \
	man/onward-undrain.1
man_MANS = $(verb_pages)
CLEANFILES += $(verb_pages)
EXTRA_DIST += $(man_parts) $(verb_pages:.1=.man)
SUFFIXES = .man
$(verb_pages): $(man_parts)
.man.1:
	@$(MKDIR_P) man
	$(AM_V_GEN)awk -v parts='$(srcdir)/man/' '$$1 != ".so" { print; next } \
		{ skips = 0; while ((got = (getline line < (parts $$2))) > 0) { \
			if (line == ".TP" && (getline tag < (parts $$2)) > 0) { \
				for (i = 3; i <= NF; i++) if ($$i ~ /^-/) sub("^[.]BR ." $$i " \", \" ", ".BR ", tag); \
				name = tag; gsub(/\\-/, "-", name); skips = 0; line = line "\n" tag; \
				for (i = 3; i <= NF; i++) skips += name ~ ("--" $$i "([^a-z-]|$$)") } \
			if (!skips) print line } close(parts $$2) } \
		got < 0 { print parts $$2 ": cannot be read" >"/dev/stderr"; exit 1 }' $< >$@.new && mv $@.new $@

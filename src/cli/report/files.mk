# src/cli/report: a task as a page for the browser.
libcli_la_SOURCES += \
	src/cli/report/report.h \
	src/cli/report/report_curve.c \
	src/cli/report/report_curve.h \
	src/cli/report/report_events.c \
	src/cli/report/report_events.h \
	src/cli/report/report_list.c \
	src/cli/report/report_list.h \
	src/cli/report/report_metrics.c \
	src/cli/report/report_metrics.h \
	src/cli/report/report_page.c \
	src/cli/report/report_task.c \
	src/cli/report/report_template.h \
	src/cli/report/verb_report.c
# The page is one text in the program: report.html, in which @FILE@ alone in a line stands for a file.
report_page = src/cli/report/page
report_page_files = \
	$(report_page)/report.css \
	$(report_page)/facts.js \
	$(report_page)/words.js \
	$(report_page)/plot.js \
	$(report_page)/curves.js \
	$(report_page)/timeline.js \
	$(report_page)/tables.js \
	$(report_page)/report.js
nodist_libcli_la_SOURCES = src/cli/report/report_template.c
src/cli/report/report_template.c: $(report_page)/report.html $(report_page_files)
	$(AM_V_GEN)$(MKDIR_P) src/cli/report && { \
	echo '#include "cli/report/report_template.h"' && echo 'const unsigned char report_template[] = {' && \
	while IFS= read -r line; do case $$line in \
		@data@) printf '%s\n' "$$line" ;; \
		@*@) file=$${line#@} && cat "$(srcdir)/$(report_page)/$${file%@}" && echo ;; \
		*) printf '%s\n' "$$line" ;; \
	esac || exit; done <$(srcdir)/$(report_page)/report.html | \
	od -An -v -tu1 | sed 's/  */,/g; s/^,//; s/$$/,/' && echo '0};'; } >$@.tmp && mv $@.tmp $@
CLEANFILES += src/cli/report/report_template.c
EXTRA_DIST += $(report_page)/report.html $(report_page_files)

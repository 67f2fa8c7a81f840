# src/launch/report: a task as a page for the browser.
liblaunch_la_SOURCES += \
	src/launch/report/report.h \
	src/launch/report/report_curve.c \
	src/launch/report/report_curve.h \
	src/launch/report/report_events.c \
	src/launch/report/report_events.h \
	src/launch/report/report_farm.c \
	src/launch/report/report_farm.h \
	src/launch/report/report_list.c \
	src/launch/report/report_list.h \
	src/launch/report/report_metrics.c \
	src/launch/report/report_metrics.h \
	src/launch/report/report_page.c \
	src/launch/report/report_task.c \
	src/launch/report/report_template.h \
	src/launch/report/verb_report.c
# The page is one text in the program: report.html, in which @FILE@ alone in a line stands for a file.
report_page = src/launch/report/page
report_page_files = \
	$(report_page)/uplot/LICENSE \
	$(report_page)/uplot/uPlot.css \
	$(report_page)/uplot/uPlot.iife.js \
	$(report_page)/report.css \
	$(report_page)/facts.js \
	$(report_page)/words.js \
	$(report_page)/curves.js \
	$(report_page)/timeline.js \
	$(report_page)/tables.js \
	$(report_page)/report.js
nodist_liblaunch_la_SOURCES = src/launch/report/report_template.c
src/launch/report/report_template.c: $(report_page)/report.html $(report_page_files)
	$(AM_V_GEN)$(MKDIR_P) src/launch/report && { \
	echo '#include "launch/report/report_template.h"' && echo 'const unsigned char report_template[] = {' && \
	while IFS= read -r line; do case $$line in \
		@data@) printf '%s\n' "$$line" ;; \
		@*@) file=$${line#@} && cat "$(srcdir)/$(report_page)/$${file%@}" && echo ;; \
		*) printf '%s\n' "$$line" ;; \
	esac || exit; done <$(srcdir)/$(report_page)/report.html | \
	od -An -v -tu1 | sed 's/  */,/g; s/^,//; s/$$/,/' && echo '0};'; } >$@.tmp && mv $@.tmp $@
CLEANFILES += src/launch/report/report_template.c
EXTRA_DIST += $(report_page)/report.html $(report_page_files)

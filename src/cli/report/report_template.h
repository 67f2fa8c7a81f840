/* report_template.h - the page of `onward report' with its style sheet and scripts, as one text.
 * The build makes it of the files in page/; @data@ stands where the facts belong. */
#ifndef LAUNCH_REPORT_TEMPLATE_H
#define LAUNCH_REPORT_TEMPLATE_H

extern const unsigned char report_template[];

#endif

// tables.js - the losses, the time, the settings, and several tasks side by side.

const ROWS_SHOWN = 20;

function table(titles, rows) {
    // On a phone each cell has a line of its own, with the title of its column before it.
    const row_of = cells => element("tr", {}, cells.map((cell, i) => element("td", {"data-title": titles[i]}, cell)));
    const body = element("tbody", {}, rows.slice(0, ROWS_SHOWN).map(row_of));
    const made = element("div", {class: "table"}, element("table", {},
        element("thead", {}, element("tr", {}, titles.map(title => element("th", {scope: "col"}, title)))), body));
    if (rows.length <= ROWS_SHOWN) return made;
    const more = element("button", {type: "button"}, `Show all ${grouped.format(rows.length)}`);
    more.addEventListener("click", () => {
        body.append(...rows.slice(ROWS_SHOWN).map(row_of));
        more.remove();
    });
    return element("div", {}, made, more);
}

function lost_words(task, outage) {
    const workers = outage.lost.map(one => `${one.rank >= 0 ? `${worker_of(task)} ${one.rank}` : "a process"} on ${one.host}`);
    const hosts = (outage.hosts || []).map(host => `host ${host}`);
    return capital(listed([...hosts, ...workers])) || "All processes";
}

// "SIGKILL", "exit status 3", or why onward ended it: "worker 1 (...) was silent for 5 s and was killed"
function end_words(how) {
    if (how === "SIGKILL") return "killed (SIGKILL)";
    if (/^SIG(SEGV|BUS|FPE|ILL|ABRT)$/.test(how)) return `crashed (${how})`;
    if (/^SIG|^signal /.test(how)) return `ended by ${how}`;
    return how.replace(/^exit/, "ended with exit").replace(/^.* on host [^)]*\) /, "");
}

function cause_words(outage) {
    const ends = [...new Set(outage.lost.map(one => one.how).filter(Boolean).map(end_words))];
    const restart = (outage.restart || "").replace(/^mpirun went down \(exit status 0\)(; )?/, "");
    const unknown = outage.restart ? "all processes ended at once" : "its process ended";
    return capital([...ends, restart].filter(Boolean).join("; ") || unknown);
}

function pause_words(outage) {
    return outage.stall_s === undefined ? "the task ended" : `${duration(outage.stall_s)} until it went on`;
}

function change_words(task, change) {
    if (/^spawned/.test(change.cause)) return `a new ${worker_of(task)} took its place`;
    return capital(change.cause) || `the ${worker_of(task)}s changed`;
}

// The most frequent first: [[name, count], ...]
function counted(names) {
    const counts = new Map();
    for (const name of names) counts.set(name, (counts.get(name) || 0) + 1);
    return [...counts].sort((a, b) => b[1] - a[1]);
}

// Of many losses one wants to know first whether they have a host or a cause in common.
function losses_summary(outages) {
    if (outages.length <= ROWS_SHOWN) return null;
    const top = list => listed(list.slice(0, 5).map(([name, count]) => `${name} (${grouped.format(count)})`));
    const hosts = counted(outages.flatMap(outage => [...(outage.hosts || []), ...outage.lost.map(one => one.host)]));
    return element("p", {}, `Most frequent causes: ${top(counted(outages.map(cause_words)))}. `,
                   `Hosts with most losses: ${top(hosts)}.`);
}

function losses_section(task) {
    const outages = task.events.outages;
    if (!outages.length) return "";
    const has_steps = unit_of(task) === "step";
    const rows = outages.map(outage => [
        element("time", {}, moment(outage.time_ms)), ...(has_steps ? [grouped.format(outage.step)] : []), lost_words(task, outage),
        cause_words(outage), outage.stall_s === undefined ? "the task ended" : duration(outage.stall_s),
        ...(has_steps ? [outage.steps_repeated === undefined ? ""
            : (outage.at_least ? "at least " : "") + grouped.format(outage.steps_repeated)] : []),
        outage.workers === undefined ? "" : plural(outage.workers, worker_of(task))]);
    return element("section", {}, element("h2", {}, "What was lost"), losses_summary(outages),
        table(["Time", ...(has_steps ? ["Step"] : []), "Lost", "Cause", "Pause", ...(has_steps ? ["Steps repeated"] : []),
               "Went on with"], rows),
        task.has_fixed_ranks ? element("p", {class: "note"}, "These pauses end when the ranks are started again. The program's " +
            "own start is not in them, and counts as work. The job's output gives each pause up to the first new step.") : null);
}

function time_section(task) {
    const time = time_of(task);
    const parts = [["work", "Work", time.work_s], ["recovery", "Recovery from losses", time.recovery_s],
                   ["change", `${capital(worker_of(task))}s that came or left`, time.change_s], ["checkpoint", "Checkpoints", time.checkpoint_s],
                   ["start", "Start", time.start_s]].filter(part => part[2] > 0);
    return element("section", {}, element("h2", {}, `Where the time went: ${duration(time.total_s)}`),
        element("div", {class: "shares", "aria-hidden": "true"}, parts.map(([name, , seconds]) =>
            element("div", {class: name, style: `flex-grow: ${seconds / time.total_s}`}))),
        element("ul", {class: "legend"}, parts.map(([name, label, seconds]) =>
            element("li", {}, element("i", {class: name}), `${label}: `, element("b", {}, duration(seconds)),
                    ` (${percent(seconds, time.total_s)})`))));
}

function warnings_section(task) {
    const warnings = task.events.warnings, count = task.events.warning_count;
    if (!warnings.length) return "";
    return element("section", {}, element("h2", {}, "Warnings"),
        table(["Time", "Warning"], warnings.map(one => [element("time", {}, moment(one.time_ms)), one.text])),
        count > warnings.length ? element("p", {class: "note"}, `A selection of ${grouped.format(count)}; events.jsonl has all.`) : null);
}

// The stored arguments of a script's task begin with onward's internal options. The user's words follow "--".
function command_row({program, arguments: words}) {
    if (program !== "torchrun") return ["Command", ["onward", program === "plain" ? "run" : program, ...words].join(" ")];
    const own = words.slice(0, words.indexOf("--")), line = words.slice(own.length + 1);
    if (!own.includes("--job-step")) return ["Command of each rank", line.join(" ")];
    const needs_exec = own.at(-1) === "exec" && !/(^|\/)python[\d.]*$/.test(line[0]);
    return ["Command", ["onward", ...(needs_exec ? ["exec"] : []), ...line].join(" ")];
}

// [[name, value], ...]
function settings_of(task) {
    const settings = task.settings;
    const most = settings.max_workers ? `, at most ${settings.max_workers}` : "";
    return [
        command_row(settings),
        ["Configuration file", settings.config_path], ["Directory", settings.directory],
        task.has_fixed_ranks ? ["Ranks", settings.parts || ""]
                             : ["Workers", `${settings.workers}, at least ${settings.min_workers}${most}`],
        [`Spare ${worker_of(task)}s`, settings.spares || ""], ["Hosts", settings.hosts || "this machine"],
        ["Checkpoints", settings.checkpoint], ["Begun", settings.created ? moment(Date.parse(settings.created)) : ""],
        ["Version of onward", settings.version]].filter(row => row[1] !== "").map(([name, value]) => [name, String(value)]);
}

function settings_section(task) {
    const settings = task.settings;
    return element("section", {}, element("h2", {}, "Configuration"),
        element("dl", {}, settings_of(task).map(([name, value]) => [element("dt", {}, name), element("dd", {}, value)])),
        settings.config ? element("details", {}, element("summary", {}, settings.config_path),
                                  element("pre", {}, settings.config)) : null);
}

function exit_words(row) {
    if (row.set_aside) return "given up: it took its worker down";
    if (row.timed_out) return "took too long";
    return row.signal ? `signal ${row.signal}` : `exit status ${row.exit_status}`;
}

function commands_table(rows) {
    return table(["Command", "Took", "Ended with", "Host"], rows.map(row => [
        element("span", {}, element("span", {class: "note"}, `${grouped.format(row.number)} `), element("code", {}, row.command)),
        duration(row.run_s), exit_words(row), row.host]));
}

function range_words(from_s, to_s) {
    const part = to_s <= 1, unit = part ? "ms" : "s", size = part ? 1e3 : 1;
    return from_s ? `${grouped.format(from_s * size)} to ${grouped.format(to_s * size)} ${unit}` : `under ${grouped.format(to_s * size)} ${unit}`;
}

// How many commands took how long.
function durations_chart(farm) {
    const most = Math.max(...farm.durations.map(([, , done, failed]) => done + failed));
    const width = count => `width: ${(100 * count / most).toFixed(2)}%`;
    return element("div", {class: "bars"}, farm.durations.map(([from_s, end_s, done, failed]) => [
        element("span", {class: "name"}, range_words(from_s, end_s)),
        element("div", {class: "track"}, done ? element("div", {class: "work", style: width(done)}) : null,
                failed ? element("div", {class: "recovery", style: width(failed)}) : null),
        element("span", {}, grouped.format(done + failed), failed ? ` (${grouped.format(failed)} failed)` : "")]));
}

function farm_section(task) {
    const farm = task.farm;
    if (!farm) return [];
    const ends = [...farm.exits.map(([status, count]) => [`Exit status ${status}`, count]),
                  ...farm.signals.map(([signal, count]) => [`Signal ${signal}`, count]),
                  ["Took too long", farm.timeouts], ["Given up, since they took workers down", farm.set_aside],
                  ["Not done yet", farm.commands - farm.done - farm.failed - farm.set_aside]].filter(end => end[1]);
    return [
        element("section", {}, element("h2", {}, "How the commands ended"),
            table(["Ended with", "Commands"], ends.map(([name, count]) => [name, grouped.format(count)]))),
        farm.failures.length ? element("section", {}, element("h2", {}, "Commands that failed"), commands_table(farm.failures),
            farm.failed + farm.set_aside > farm.failures.length
                ? element("p", {class: "note"}, `The first ${grouped.format(farm.failures.length)}; results.tsv has all.`) : null) : "",
        farm.durations.length ? element("section", {}, element("h2", {}, "How long the commands took"), durations_chart(farm)) : "",
        farm.longest.length ? element("section", {}, element("h2", {}, "The longest commands"), commands_table(farm.longest)) : ""];
}

// Settings, and lines of the configuration files, that not all tasks have alike.
function differences_section(tasks) {
    const settings = tasks.map(task => new Map(settings_of(task)));
    const lines = tasks.map(task => (task.settings.config || "").split("\n")
        .map(line => line.replace(/\s+#.*|^#.*/, "").trim()).filter(Boolean));
    const names = [...new Set(settings.flatMap(one => [...one.keys()]))].filter(name => name !== "Begun" &&
        new Set(settings.map(one => one.get(name))).size > 1);
    const own = lines.map(list => list.filter(line => !lines.every(other => other.includes(line))));
    const rows = names.map(name => [name, ...settings.map(one => one.get(name) || "")]);
    if (lines.every(list => list.length) && own.some(list => list.length))
        rows.push(["In the configuration", ...own.map(list => element("code", {class: "lines"}, list.join("\n")))]);
    return rows.length ? element("section", {}, element("h2", {}, "What differs"),
                                 table(["", ...tasks.map(task => task.task)], rows)) : "";
}

function comparison(tasks) {
    const metrics = [...new Set(tasks.flatMap(task => task.curves.map(curve => curve.name)))].slice(0, 4);
    const rows = tasks.map(task => {
        const time = time_of(task), state = state_of(task);
        const values = metrics.map(name => task.curves.find(curve => curve.name === name))
            .map(curve => curve ? number(curve.last) : "");
        return [task.task, element("span", {class: `state ${state.level}`}, capital(state.word)), progress_words(task),
                duration(time.total_s), ...values, loss_words(task) || "nothing", duration(time.recovery_s)];
    });
    const words = tasks.map(task => state_of(task).word);
    const counts = [...new Set(words)].map(word => `${words.filter(one => one === word).length} ${word}`);
    return element("header", {}, element("h1", {}, plural(tasks.length, "task")),
        element("p", {class: "summary"}, `${capital(listed(counts))}.`),
        table(["Task", "State", "Done", "Time", ...metrics.map(title), "Lost", "Cost of losses"], rows));
}

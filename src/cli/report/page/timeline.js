// timeline.js - when the task ran, on how many workers and on which hosts, and what happened.

const HOSTS_SHOWN = 16, MARKS_SHOWN = 300;

// Where a moment lies between the first and the last, in percent.
function scale_of(task) {
    const runs = task.events.runs, from = runs[0].start_ms, to = Math.max(from + 1, runs.at(-1).end_ms);
    return {from, to, place: ms => 100 * Math.min(1, Math.max(0, (ms - from) / (to - from)))};
}

function bar(scale, from, to, height, kind, title) {
    const left = scale.place(from), width = scale.place(to) - left;
    return element("div", {class: `bar ${kind}`, title,
                           style: `left: ${left.toFixed(3)}%; width: ${width.toFixed(3)}%; height: ${(100 * height).toFixed(1)}%`});
}

// Stretches of the same number: [{from, to, count}] of a function of the lineups, while the task ran.
function stretches(task, count_of) {
    const list = [], lineups = task.events.lineups;
    for (const run of task.events.runs) {
        const inside = lineups.filter(one => one.time_ms >= run.start_ms && one.time_ms <= run.end_ms);
        inside.forEach((lineup, i) => {
            const to = i + 1 < inside.length ? inside[i + 1].time_ms : run.end_ms, last = list.at(-1);
            if (last && last.to === lineup.time_ms && last.count === count_of(lineup)) last.to = to;
            else list.push({from: lineup.time_ms, to, count: count_of(lineup)});
        });
    }
    return list.filter(one => one.count > 0);
}

function lane(name, ...content) {
    return element("div", {class: "lane"}, element("span", {class: "name", title: name}, name),
                   element("div", {class: "track"}, content));
}

function workers_lane(scale, name, parts, most, noun) {
    return lane(name, parts.map(part => bar(scale, part.from, part.to, part.count / most, "work",
                                            `${plural(part.count, noun)}, ${moment(part.from)} to ${moment(part.to)}`)));
}

// Marks that would lie on one another are one mark, and the higher the more they are.
function marks_lane(scale, name, kind, marks) {
    const places = new Map();
    for (const [ms, title] of marks) {
        const place = Math.round(scale.place(ms) * MARKS_SHOWN / 100);
        const titles = places.get(place) || [];
        titles.push(title);
        places.set(place, titles);
    }
    const most = Math.max(...[...places.values()].map(titles => titles.length));
    return lane(name, [...places].map(([place, titles]) => element("i", {class: `mark ${kind}`,
        style: `left: ${(100 * place / MARKS_SHOWN).toFixed(2)}%; height: ${(75 * titles.length / most).toFixed(0)}%`,
        title: titles.length > 4 ? `${titles.slice(0, 4).join("\n")}\nand ${titles.length - 4} more` : titles.join("\n")})));
}

// Hosts where something was lost come first; the others by name.
function host_lanes(task, scale) {
    const lineups = task.events.lineups.filter(one => one.hosts);
    const names = [...new Set(lineups.flatMap(one => Object.keys(one.hosts)))];
    if (names.length < 2) return [];
    const most = Math.max(...lineups.flatMap(one => Object.values(one.hosts)));
    const lost = new Map();
    for (const outage of task.events.outages)
        for (const host of new Set([...(outage.hosts || []), ...outage.lost.map(one => one.host)]))
            lost.set(host, (lost.get(host) || 0) + 1);
    names.sort((a, b) => names.length > HOSTS_SHOWN && (lost.get(b) || 0) - (lost.get(a) || 0) ||
                         a.localeCompare(b, "en", {numeric: true}));
    const lanes = names.slice(0, HOSTS_SHOWN).map(name =>
        workers_lane(scale, name, stretches(task, lineup => lineup.hosts && lineup.hosts[name] || 0), most,
                     worker_of(task)));
    const more = names.length - HOSTS_SHOWN;
    return more > 0 ? [...lanes, element("p", {class: "note"}, `${plural(more, "more host")} with fewer losses`)] : lanes;
}

const time_steps_s = [0.1, 0.2, 0.5, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 14400, 43200, 86400, 172800, 604800];

// Clock times for hours and days, else the time since the start.
function time_axis(scale) {
    const total_s = (scale.to - scale.from) / 1e3, step_s = time_steps_s.find(step => total_s / step <= 5) || total_s / 4;
    const ticks = [];
    for (let at_s = 0; at_s <= 0.95 * total_s; at_s += step_s) ticks.push(at_s);
    return lane("", ticks.map(at_s => element("span", {class: "tick", style: `left: ${(100 * at_s / total_s).toFixed(2)}%`},
                                              at_s ? duration(at_s) : "0")));
}

function timeline_section(task) {
    const events = task.events;
    if (!events.runs.length || !events.lineups.length) return "";
    const scale = scale_of(task), parts = stretches(task, lineup => lineup.workers);
    const most = Math.max(1, ...parts.map(part => part.count));
    const losses = events.outages.map(outage => [outage.time_ms,
        `${moment(outage.time_ms)}: ${lost_words(task, outage)}; ${pause_words(outage)}`]);
    const changes = events.changes.map(change => [change.time_ms,
        `${moment(change.time_ms)}: ${change_words(task, change)}, ${duration(change.stall_s)}`]);
    const checkpoints = events.checkpoints.map(([ms, step]) => [ms, `${moment(ms)}: step ${grouped.format(step)}`]);
    return element("section", {class: "timeline"}, element("h2", {}, "What happened"),
        workers_lane(scale, `${capital(worker_of(task))}s (${most})`, parts, most, worker_of(task)), host_lanes(task, scale),
        losses.length ? marks_lane(scale, "Losses", "recovery", losses) : null,
        changes.length ? marks_lane(scale, "Changes", "change", changes) : null,
        checkpoints.length ? marks_lane(scale, "Checkpoints", "checkpoint", checkpoints) : null,
        time_axis(scale),
        element("p", {class: "note"}, `From ${moment(scale.from)} to ${moment(scale.to)}.`));
}

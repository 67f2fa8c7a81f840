// curves.js - a chart for each metric, with a line for each task, over steps or over time.

const charts = []; // {box, metric, tasks, is_alone, plot}
let over_time = false;

// A value that is not a number is left out, and the line goes across it.
function points_of(task, metric) {
    const curve = task.curves.find(one => one.name === metric), clock = clock_of(task), points = [];
    for (const [step, value] of without_repeated(curve.points, point => point[0])) {
        const x = over_time ? clock(step) : step;
        if (Number.isFinite(value) && Number.isFinite(x) && !(x <= points.at(-1)?.[0])) points.push([x, value]);
    }
    return points;
}

// Losses are marked only on a page about one task: else nobody could tell whose they are.
function plot_of({box, metric, tasks, is_alone}) {
    const clock = clock_of(tasks[0]), outages = is_alone ? tasks[0].events.outages : [];
    return {box, range: null,
            lines: tasks.map((task, i) => ({label: is_alone ? metric : task.task, colour: `var(--series-${i % 6})`,
                                            points: points_of(task, metric)})),
            marks: outages.map(outage => over_time ? clock(outage.step) : outage.step),
            ...(over_time ? {x_label: "After", x_text: duration, x_steps: time_steps_s} : {x_label: "Step", x_text: grouped.format})};
}

function draw_curves() {
    for (const chart of charts) draw_plot(chart.plot = plot_of(chart));
}

function choice(text, is_time) {
    const button = element("button", {type: "button", "aria-pressed": String(is_time === over_time)}, text);
    button.addEventListener("click", () => {
        over_time = is_time;
        for (const one of button.parentElement.children) one.setAttribute("aria-pressed", String(one === button));
        draw_curves();
    });
    return button;
}

function curves_section(tasks) {
    const drawn = tasks.flatMap(task => task.curves).filter(curve => curve.points.length > 1);
    const metrics = [...new Set(drawn.map(curve => curve.name))]
        .sort((a, b) => rank_of(a) - rank_of(b));
    if (!metrics.length) return "";
    const boxes = metrics.map(metric => {
        const shown = tasks.filter(task => task.curves.some(curve => curve.name === metric));
        const box = element("div", {class: "chart"});
        charts.push({box, metric, tasks: shown, is_alone: tasks.length === 1, plot: null});
        return element("figure", {}, element("figcaption", {}, title(metric)), box);
    });
    const has_losses = tasks.length === 1 && tasks[0].events.outages.length > 0;
    return element("section", {}, element("h2", {}, "Metrics"),
        element("div", {class: "choices"}, choice("Over steps", false), choice("Over time", true)),
        element("div", {class: "charts"}, boxes),
        element("p", {class: "note"}, has_losses ? "A thin red line stands where something was lost. " : "",
                "Drag over a chart to zoom in, click twice to see all."));
}

let resize_timer;
addEventListener("resize", () => {
    clearTimeout(resize_timer);
    resize_timer = setTimeout(() => charts.forEach(chart => draw_plot(chart.plot)), 100);
});

// plot.js - draws lines as SVG, with axes, the values at the pointer, and a zoom by dragging.
//
// A plot is {box, lines, marks, x_label, x_text, x_steps, range}. A line is {label, colour, points, is_hidden}; its
// points are [x, y] with growing x. `marks` are values of x. `x_steps`, if set, are the allowed distances of ticks.
// `range` is the zoomed [from, to] of x, or null.

const PLOT_HEIGHT = 220, PLOT_TOP = 12, PLOT_RIGHT = 22, PLOT_BOTTOM = 28;
const LONG_MARKS = 60; // so many marks go through the plot; more of them are short

function shape(tag, attributes, ...children) {
    return filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
}

// The smallest of 1, 2 and 5 times a power of ten that is at least `least`.
function round_step(least) {
    const power = 10 ** Math.floor(Math.log10(least));
    return power * [1, 2, 5, 10].find(factor => power * factor >= least);
}

function ticks_of([from, to], step) {
    const first = Math.ceil(from / step - 1e-9), count = Math.floor(to / step + 1e-9) - first + 1;
    return Array.from({length: Math.min(count, 50)}, (_, i) => Number(((first + i) * step).toPrecision(15)));
}

// Close ticks need more digits than `text` gives them.
function tick_texts(ticks, text) {
    let texts = ticks.map(tick => text(tick));
    for (let digits = 5; digits <= 15 && new Set(texts).size < texts.length; digits++)
        texts = ticks.map(tick => String(Number(tick.toPrecision(digits))));
    return texts;
}

function extent(values) {
    return values.reduce(([from, to], value) => [Math.min(from, value), Math.max(to, value)], [Infinity, -Infinity]);
}

// A constant line lies in the middle.
function widened([from, to]) {
    if (from > to) return [0, 1];
    const size = Math.max(Math.abs(from), Math.abs(to)), room = size < 1e-290 ? 1 : size / 10;
    return to - from > Math.max(1e-12 * size, 1e-290) ? [from, to] : [from - room, to + room];
}

// The points in the range, and one more on each side, so that the line reaches the edges.
function points_within(points, [from, to]) {
    return points.filter((_, i) => (points[i + 1] || points[i])[0] >= from && (points[i - 1] || points[i])[0] <= to);
}

function nearest(points, x) {
    return points.reduce((best, point) => !best || Math.abs(point[0] - x) < Math.abs(best[0] - x) ? point : best, null);
}

// The ticks, and the mapping of values to pixels.
function frame_of(plot) {
    const shown = plot.lines.filter(line => !line.is_hidden), width = Math.max(200, plot.box.clientWidth);
    const xs = plot.range || widened(extent(shown.flatMap(line => line.points.map(point => point[0]))));
    const values = widened(extent(shown.flatMap(line => points_within(line.points, xs).map(point => point[1]))))
        .map(value => Math.max(-1e300, Math.min(1e300, value)));
    const y_step = round_step(Math.max(1e-300, (values[1] - values[0]) / 5));
    const ys = [Math.floor(values[0] / y_step) * y_step, Math.ceil(values[1] / y_step) * y_step];
    const y_ticks = ticks_of(ys, y_step), y_texts = tick_texts(y_ticks, number);
    const left = 14 + 7 * Math.max(3, ...y_texts.map(text => text.length));
    const right = width - PLOT_RIGHT, bottom = PLOT_HEIGHT - PLOT_BOTTOM;
    const least = (xs[1] - xs[0]) * 70 / (right - left);
    const x_ticks = ticks_of(xs, plot.x_steps?.find(step => step >= least) || round_step(Math.max(1, least)));
    return {shown, width, left, right, bottom, xs, x_ticks, y_ticks, y_texts,
            x: value => left + (value - xs[0]) / (xs[1] - xs[0]) * (right - left),
            y: value => bottom - (value - ys[0]) / (ys[1] - ys[0]) * (bottom - PLOT_TOP),
            x_at: pixel => xs[0] + (pixel - left) / (right - left) * (xs[1] - xs[0])};
}

function axes_of(plot, frame) {
    const crisp = pixel => Math.round(pixel) + 0.5;
    return [frame.x_ticks.map(tick => [
                shape("path", {class: "grid", d: `M${crisp(frame.x(tick))} ${PLOT_TOP}V${frame.bottom + 6}`}),
                shape("text", {x: frame.x(tick), y: frame.bottom + 20, "text-anchor": "middle"}, plot.x_text(tick))]),
            frame.y_ticks.map((tick, i) => [
                shape("path", {class: "grid", d: `M${frame.left - 6} ${crisp(frame.y(tick))}H${frame.right}`}),
                shape("text", {x: frame.left - 10, y: frame.y(tick) + 4, "text-anchor": "end"}, frame.y_texts[i])])];
}

function marks_of(plot, frame) {
    const top = plot.marks.length > LONG_MARKS ? frame.bottom - 10 : PLOT_TOP;
    const pixels = new Set(plot.marks.map(x => 2 * Math.round(frame.x(x) / 2) + 0.5));
    return shape("path", {class: "marks", d: [...pixels].map(x => `M${x} ${top}V${frame.bottom}`).join("")});
}

function path_of(line, frame) {
    const pixels = points_within(line.points, frame.xs).map(([x, y]) => [frame.x(x), Math.max(-1e4, Math.min(1e4, frame.y(y)))]);
    if (pixels.length === 1) return shape("circle", {cx: pixels[0][0], cy: pixels[0][1], r: 3, style: `fill: ${line.colour}`});
    return shape("polyline", {class: "line", style: `stroke: ${line.colour}`,
                              points: pixels.map(([x, y]) => `${x.toFixed(1)},${y.toFixed(1)}`).join(" ")});
}

function swatch(line) {
    return element("i", {style: `background: ${line.colour}`});
}

// Each line with its last value. Of several lines a click hides one.
function legend_of(plot) {
    return element("div", {class: "legend"}, plot.lines.map(line => {
        const words = [swatch(line), `${line.label}: `, element("strong", {}, number(line.points.at(-1)?.[1] ?? null))];
        if (plot.lines.length === 1) return element("span", {}, words);
        const button = element("button", {type: "button", "aria-pressed": String(!line.is_hidden)}, words);
        button.addEventListener("click", () => {
            line.is_hidden = !line.is_hidden;
            draw_plot(plot);
        });
        return button;
    }));
}

// A line that has ended, or has not begun, has no value at the pointer.
function point_at(plot, frame, pixel, cursor, tip) {
    const inside = line => line.points.filter(([x]) => x >= frame.xs[0] && x <= frame.xs[1]);
    const x = nearest(frame.shown.flatMap(inside), frame.x_at(pixel))?.[0];
    if (x === undefined) return;
    const found = frame.shown.filter(line => line.points[0]?.[0] <= x && x <= line.points.at(-1)[0])
        .map(line => [line, nearest(line.points, x)]);
    cursor.replaceChildren(shape("path", {d: `M${frame.x(x)} ${PLOT_TOP}V${frame.bottom}`}),
        ...found.map(([line, point]) => shape("circle", {cx: frame.x(point[0]), cy: frame.y(point[1]), r: 4, style: `fill: ${line.colour}`})));
    tip.replaceChildren(element("div", {class: "label"}, `${plot.x_label} ${plot.x_text(x)}`),
        ...found.map(([line, point]) => element("div", {}, swatch(line), `${line.label}: `, element("strong", {}, number(point[1])))));
    tip.hidden = false;
    const beside = frame.x(x) < frame.width / 2 ? frame.x(x) + 12 : frame.x(x) - 12 - tip.offsetWidth;
    tip.style.left = `${Math.max(0, Math.min(frame.width - tip.offsetWidth, beside))}px`;
}

function follow_pointer(plot, frame, picture, tip) {
    const cursor = shape("g", {class: "cursor"});
    const chosen = shape("rect", {class: "chosen", y: PLOT_TOP, width: 0, height: frame.bottom - PLOT_TOP});
    const pixel_of = event => Math.max(frame.left, Math.min(frame.right, event.clientX - picture.getBoundingClientRect().left));
    let pressed_at = null;
    const zoom = range => {
        plot.range = range;
        draw_plot(plot);
    };
    const release = () => {
        pressed_at = null;
        chosen.setAttribute("width", 0);
    };
    picture.append(chosen, cursor);
    picture.addEventListener("pointerdown", event => {
        pressed_at = event.button === 0 ? pixel_of(event) : null;
        if (event.isTrusted) picture.setPointerCapture(event.pointerId); // a drag may end outside of the plot
        point_at(plot, frame, pixel_of(event), cursor, tip);
    });
    picture.addEventListener("pointermove", event => {
        point_at(plot, frame, pixel_of(event), cursor, tip);
        if (pressed_at !== null)
            filled(chosen, {x: Math.min(pressed_at, pixel_of(event)), width: Math.abs(pixel_of(event) - pressed_at)}, []);
    });
    picture.addEventListener("pointerup", event => {
        const ends = extent([pressed_at ?? pixel_of(event), pixel_of(event)]);
        release();
        if (ends[1] - ends[0] > 5) zoom(widened(ends.map(frame.x_at)));
    });
    picture.addEventListener("pointercancel", release);
    picture.addEventListener("pointerleave", event => {
        if (event.pointerType === "touch") return; // the values stay after a tap
        cursor.replaceChildren();
        tip.hidden = true;
    });
    picture.addEventListener("dblclick", () => zoom(null));
}

function draw_plot(plot) {
    const frame = frame_of(plot), inner = [frame.left - 3, 0, frame.right - frame.left + 6, frame.bottom + 3];
    const tip = element("div", {class: "tip", role: "tooltip", hidden: ""});
    // The inner picture cuts the lines off at the edges of the zoomed range.
    const picture = shape("svg", {class: "plot", height: PLOT_HEIGHT, viewBox: `0 0 ${frame.width} ${PLOT_HEIGHT}`, role: "img",
                                  "aria-label": plot.lines.map(line => line.label).join(", ")},
        axes_of(plot, frame),
        shape("svg", {x: inner[0], width: inner[2], height: inner[3], viewBox: inner.join(" ")},
              marks_of(plot, frame), frame.shown.map(line => path_of(line, frame))));
    follow_pointer(plot, frame, picture, tip);
    plot.box.replaceChildren(picture, tip, legend_of(plot));
}

// Draws the charts that ui.Chart describes.

import uPlot from "./vendor/uplot/uPlot.esm.js";

/**
 * @typedef {object} Chart
 * @property {string} unit
 * @property {boolean} bars
 * @property {number[]} times in Unix seconds
 * @property {{label: string, values: (number | null)[], dashed?: boolean}[]} series
 */

const colours = ["#0d9488", "#d97706", "#6366f1", "#db2777", "#65a30d", "#0284c7", "#9333ea", "#78716c"];
const height = 180;
const powersOfTwo = Array.from({ length: 40 }, (_, i) => 2 ** i); // round numbers of KiB and MiB

/** @type {WeakMap<Element, {plot: uPlot, source: string}>} */
const drawn = new WeakMap();

const resizer = new ResizeObserver((entries) => {
  for (const { target } of entries) drawn.get(target)?.plot.setSize({ width: target.clientWidth, height });
});

document.head.append(Object.assign(document.createElement("link"), {
  rel: "stylesheet",
  href: new URL("vendor/uplot/uPlot.min.css", import.meta.url).href,
}));

/**
 * @param {number | null | undefined} value
 * @param {string} unit
 * @returns {string}
 */
function format(value, unit) {
  if (value === null || value === undefined) return "–";
  if (unit === "B/s") {
    const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), 3);
    return format(value / 1024 ** power, `${["", "Ki", "Mi", "Gi"][power] ?? ""}B`) + "/s";
  }
  const notation = Math.abs(value) < 1e6 ? "standard" : "compact";
  return `${value.toLocaleString("en", { notation, maximumSignificantDigits: 3 })} ${unit}`.trim();
}

/**
 * Returns the heights to draw. Bars are stacked by painting the sums, the tallest first.
 * @param {Chart} chart
 * @returns {(number | null)[][]}
 */
function heights({ bars, series, times }) {
  return series.map(({ values }, i) => bars
    ? times.map((_, t) => series.slice(i).reduce((sum, s) => sum + (s.values[t] ?? 0), 0))
    : values);
}

/**
 * Returns the indexes of the values that no line reaches.
 * @param {(number | null)[]} values
 * @returns {number[]}
 */
function isolated(values) {
  return values.flatMap((v, i) => v !== null && (values[i - 1] ?? values[i + 1] ?? null) === null ? [i] : []);
}

/**
 * Returns the index of the time that the legend shows without a pointer: the last at which anything was measured.
 * @param {Chart} chart
 * @returns {number}
 */
function latest({ series, times }) {
  const index = times.findLastIndex((_, t) => series.some(({ values, dashed }) => !dashed && values[t] !== null));
  return index < 0 ? times.length - 1 : index;
}

/**
 * @param {number | undefined} seconds
 * @returns {string}
 */
function formatTime(seconds) {
  return seconds ? new Date(seconds * 1000).toISOString().slice(0, 16).replace("T", " ") : "";
}

/**
 * @param {Element} box
 * @param {Chart} chart
 * @returns {uPlot}
 */
function draw(box, chart) {
  const { unit, bars, times } = chart;
  const lines = { stroke: "#88888833", width: 1 };
  const axis = { stroke: () => getComputedStyle(box).color, grid: lines, ticks: lines };
  const first = times[0] ?? 0;
  const last = times.at(-1) ?? 0;
  const step = (times[1] ?? 0) - first;
  const margin = step > 0 ? step / 2 : 43200; // the outer bars need space too
  const axisUnit = unit === "B/s" || unit === "%" ? unit : ""; // the title has the others, which may be long
  const least = unit === "B/s" ? 1024 : unit === "%" ? 10 : 0.01;
  const resting = latest(chart);
  return new uPlot({
    width: box.clientWidth,
    height,
    tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    scales: {
      x: { range: () => bars ? [first - margin, last + margin] : [Math.min(first, last - 60), last] },
      y: { range: (_, min, max) => [Math.min(min * 1.1, 0), Math.max(max * 1.1, least)] },
    },
    axes: [
      { ...axis, space: 80, size: 30, values: [[86400, "{MMM} {D}"], [60, "{HH}:{mm}"], [1, "{HH}:{mm}:{ss}"]] },
      { ...axis, size: 72, incrs: unit === "B/s" ? powersOfTwo : undefined,
        values: (_, ticks) => ticks.map((tick) => format(tick, axisUnit)) },
    ],
    series: [
      { label: "UTC", value: (_, __, ___, at) => formatTime(times[at ?? resting]) },
      ...chart.series.map(({ label, values, dashed }, i) => {
        const colour = colours[i % colours.length] ?? "";
        return {
          label,
          stroke: colour,
          fill: bars ? colour : dashed || chart.series.length > 3 ? undefined : `${colour}22`,
          dash: dashed ? [6, 6] : undefined,
          width: bars ? 0 : 2,
          points: { show: false, filter: () => bars ? null : isolated(values) },
          paths: bars ? uPlot.paths.bars?.({ size: [0.7, 40] }) : undefined,
          /** @type {uPlot.Series.Value} */
          value: (_, __, ___, at) => format(values[at ?? resting], unit),
        };
      }),
    ],
  }, [times, ...heights(chart)], /** @type {HTMLElement} */ (box));
}

/** Draws the charts that are new or whose data has changed. */
export function drawCharts() {
  for (const figure of document.querySelectorAll("[data-chart]")) {
    const box = figure.querySelector(".plot");
    const source = figure.getAttribute("data-chart") ?? "";
    if (!box || drawn.get(box)?.source === source) continue;
    drawn.get(box)?.plot.destroy();
    drawn.set(box, { plot: draw(box, JSON.parse(source)), source });
    resizer.observe(box);
  }
}

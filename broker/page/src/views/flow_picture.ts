// A flow as boxes and lines. A job stands to the right of every job that waits for it, and appears once.
import { element, redraw, svg } from '../dom.js';
import { counted, printable } from '../format.js';
import { flowLink, type Job, queueName, type Shown, type Step, stepAnchor } from './flow_parts.js';
import { jobBadge } from './states.js';

// In pixels.
const boxWidth = 236;
const rowHeight = 44;
const columnGap = 56;
const boxGap = 14;
const margin = 18;

/** A job with a row for each step, or the link to a step's further jobs. */
interface Box {
  readonly element: HTMLElement;
  readonly incoming: Line[];
  column?: number;
  top: number;
}

interface Line {
  readonly from: Box;
  readonly row: number;
  readonly look: string;
}

function box(attributes: Record<string, string>, ...rows: HTMLElement[]): Box {
  return { element: element('div', { class: 'flow-box', ...attributes }, ...rows), incoming: [], top: margin };
}

function jobBox(shown: Shown, job: Job): Box {
  const href = flowLink(shown, job);
  const head = element(
    'a',
    { class: 'flow-job', href, title: printable(`${job.route}#${job.id}`) },
    element('b', {}, `Job ${job.id}`),
    jobBadge(job),
    element('small', {}, job.restarts ? `${counted(job.restarts, 'restart')}, ` : '', queueName(job)),
  );
  const rows = job.steps.map((step) => stepAnchor(shown, job, step));
  if (job.step_count > rows.length)
    rows.push(element('a', { href }, counted(job.step_count - rows.length, 'more step')));
  const look = job.cause ? 'flow-box cause' : 'flow-box';
  return box({ class: look, 'aria-current': String(job === shown.chosen) }, head, ...rows);
}

function lineLook(step: Step, to?: Job): string {
  const breaks = step.state === 'broken' && (to?.state === 'dead' || to?.state === 'cancelled');
  return `${step.children ? 'child' : 'after'}${breaks ? ' breaks' : ''}`;
}

function connectedBoxes(shown: Shown): Box[] {
  const byId = new Map(shown.flow.jobs.map((job) => [job.id, { job, box: jobBox(shown, job) }]));
  const boxes = [...byId.values()].map((entry) => entry.box);
  for (const { job, box: from } of byId.values()) {
    job.steps.forEach((step, i) => {
      for (const to of step.jobs.map((id) => byId.get(id))) {
        to?.box.incoming.push({ from, row: i + 1, look: lineLook(step, to.job) });
      }
      const hidden = step.job_count - step.jobs.length;
      if (hidden === 0) return;
      const rest = box({}, element('a', { href: flowLink(shown, job, step.name) }, counted(hidden, 'more job')));
      rest.incoming.push({ from, row: i + 1, look: lineLook(step) });
      boxes.push(rest);
    });
  }
  return boxes;
}

function columnOf(one: Box): number {
  one.column ??= Math.max(0, ...one.incoming.map(({ from }) => columnOf(from) + 1));
  return one.column;
}

const leftOf = (one: Box): number => margin + columnOf(one) * (boxWidth + columnGap);
const heightOf = (one: Box): number => one.element.childElementCount * rowHeight;
const startOf = ({ from, row }: Line): number => from.top + (row + 0.5) * rowHeight;

/** Stacks each column in the order of its lines, and no box above the first one that waits for it. */
function arrange(boxes: readonly Box[]): Box[] {
  const columns: Box[][] = Array.from({ length: Math.max(...boxes.map(columnOf)) + 1 }, () => []);
  for (const one of boxes) columns[columnOf(one)]?.push(one);
  const firstLine = ({ incoming: [line] }: Box): number => (line ? startOf(line) : 0);
  for (const column of columns) {
    let free = margin;
    for (const one of column.sort((a, b) => firstLine(a) - firstLine(b))) {
      one.top = Math.max(free, one.incoming[0]?.from.top ?? 0);
      free = one.top + heightOf(one) + boxGap;
    }
  }
  return columns.flat();
}

/** A line that skips columns runs along the top margin, so that it passes behind no box. */
function drawLine(line: Line, to: Box): SVGElement {
  const bend = (x: number, from: number, y: number): string =>
    `C${x + columnGap / 2} ${from} ${x + columnGap / 2} ${y} ${x + columnGap} ${y}`;
  const [x, start, end] = [leftOf(line.from) + boxWidth, startOf(line), to.top + rowHeight / 2];
  const [lastGap, lane] = [leftOf(to) - columnGap, margin / 2];
  const way = x === lastGap ? bend(x, start, end) : `${bend(x, start, lane)}H${lastGap}${bend(lastGap, lane, end)}`;
  return svg('path', { class: line.look, d: `M${x} ${start}${way}` });
}

function setPixels(target: HTMLElement, lengths: Record<string, number>): void {
  for (const [name, length] of Object.entries(lengths)) target.style.setProperty(name, `${length}px`);
}

export function drawPicture(frame: HTMLElement, shown: Shown): void {
  const boxes = arrange(connectedBoxes(shown));
  const lines = svg('svg', { 'aria-hidden': 'true' });
  const picture = element('div', { class: 'flow-picture' }, lines);
  for (const one of boxes) {
    setPixels(one.element, { left: leftOf(one), top: one.top, width: boxWidth, height: heightOf(one) });
    lines.append(...one.incoming.map((line) => drawLine(line, one)));
    picture.append(one.element);
  }
  setPixels(picture, {
    width: Math.max(...boxes.map(leftOf)) + boxWidth + margin,
    height: Math.max(...boxes.map((one) => one.top + heightOf(one))) + margin,
  });
  redraw(frame, picture);
}

/** Scrolls the frame, and not the page, as far as it takes to show the chosen step or job. */
export function revealChosen(frame: HTMLElement): void {
  const chosen = frame.querySelector<HTMLElement>('.flow-box[aria-current=true]');
  if (chosen === null) return;
  const top = chosen.offsetTop + (chosen.querySelector<HTMLElement>('[aria-current=true]')?.offsetTop ?? 0);
  const nearest = (now: number, start: number, spare: number): number =>
    Math.min(Math.max(now, start + margin - spare), start - margin);
  frame.scrollTo(
    nearest(frame.scrollLeft, chosen.offsetLeft, frame.clientWidth - boxWidth),
    nearest(frame.scrollTop, top, frame.clientHeight - 2 * rowHeight),
  );
}

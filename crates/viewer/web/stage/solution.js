/**
 * Reads the solution of a task, which decides where the task starts, which controls it shows and
 * what its hints say. docs/internals/figures.md describes the format.
 */
import { nameOf } from './film.js';
import { allBut } from './moves.js';

const BUTTONS = ['Heal', 'Heal and check', 'Next event'];
/** Actions that share a tool with their opposite. @type {Record<string, string>} */
const OPPOSITES = { Restart: 'Crash', Resume: 'Freeze' };

/** The paragraph at whose end a task starts, or -1. @type {(task: Task) => number} */
export const startOf = ({ clicks }) =>
  Number(clicks.find(it => /^Step \d+$/.test(it))?.slice('Step '.length) ?? 0) - 1;

/** @type {(film: Film, task: Task) => Action[]} */
export function solution(film, { clicks }) {
  const names = allBut(film, []).map(node => nameOf(film, node));
  let node = -1,
    isGrouping = false;
  /** @type {(name: string, on?: number) => Action[]} */
  const use = (name, on = node) => [{ kind: 'tool', name: OPPOSITES[name] ?? name, node: on }];
  /** @type {(click: string) => Action[]} */
  const read = click => {
    const [name, value] = click.split(' = ');
    if (/^Step \d+$/.test(click)) return [];
    if (/^(Watch|Play( for \d+ s)?)$/.test(click)) return [{ kind: 'play', name }];
    if (/^(Click|Drag) /.test(click)) return [{ kind: 'mark', name, value }];
    if (name === 'Plant a bug') return [{ kind: 'bug', name: value }];
    if (value !== undefined) return [{ kind: 'slider', name, value }];
    if (BUTTONS.includes(click)) return [{ kind: 'button', name }];
    if (/^((Crash|Restart|Press|Time out|Write to) |(Cut|Repair) .*–)/.test(click))
      return [{ kind: 'target', name: name.replace(/^Press /, '') }];
    if (click.startsWith('Drop from '))
      return [{ kind: 'target', name: `Drop the message ${click.slice(5)} to ${names[node]}` }];
    if (!names.includes(click)) {
      isGrouping = click === 'Cut off with';
      return click === 'Cut off the group' ? [] : use(click);
    }
    if (isGrouping) return use('Cut off with', names.indexOf(click));
    node = names.indexOf(click);
    return [];
  };
  return clicks.flatMap(read);
}

/** The index of the tool that an action uses. @type {(all: Tool[], action: Action) => number} */
export const toolFor = (all, { name }) => all.findIndex(it => it.name.startsWith(name));

/**
 * The indexes of the tools in a lesson's menu. Timers, clocks and uneven partitions are left to the
 * playground unless one of the figure's tasks needs them.
 * @type {(film: Film, all: Tool[]) => number[]}
 */
export function lessonTools(film, all) {
  const actions = film.lesson.tasks.flatMap(task => solution(film, task));
  const needed = actions.filter(it => it.kind === 'tool').map(it => toolFor(all, it));
  return all.flatMap(({ name }, nth) =>
    needed.includes(nth) || !/^(Fire timer|Clock|Cut off with)/.test(name) ? nth : [],
  );
}

/**
 * Where the reader is in a task's guided steps, given the gestures that they have made. Gestures
 * within a step may come in any order, and dropped messages are ignored.
 * @type {(task: Task, made: string[]) => { step: number, left: string[] } | 'done' | 'strayed'}
 */
export function progress({ steps }, made) {
  const rest = made.filter(it => !it.startsWith('Drop '));
  for (const [step, { clicks }] of steps.entries()) {
    const own = rest.splice(0, clicks.length);
    if (own.some(it => !clicks.includes(it))) return 'strayed';
    if (own.length < clicks.length) return { step, left: clicks.filter(it => !own.includes(it)) };
  }
  return rest.length ? 'strayed' : 'done';
}

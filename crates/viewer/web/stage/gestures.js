/** Turns clicks and drags on the picture into moves. It needs no screen. */
import { visible } from '../words.js';
import { eventAt, nameOf, status } from './film.js';
import { cut, fire, isSeparated, lose, named, repair, requests, tools } from './moves.js';

/** How far short of a link a drag may stop and still cut it, in pixels. */
const REACH = 22;

export class Gestures {
  /** The index of the tool that a click on a server uses. */
  tool = 0;
  /** Whether a move resumes playback. A task that needs several moves at once turns this off. */
  resumes = true;
  /** The labels of the targets that a hint points to. @type {string[]} */
  suggested = [];
  /** The number of moves in progress, whose labels aren't in `made` yet. */
  pending = 0;
  /** The labels of the gestures made at each time. @type {Map<number, string[]>} */
  labels = new Map();

  /**
   * With a `choice`, as in the playground, a click selects a server or a message instead.
   * @param {Player} player @param {Choice} [choice]
   */
  constructor(player, choice) {
    this.player = player;
    this.choice = choice;
  }

  /** The labels of the gestures in the current run, in order. */
  get made() {
    const times = new Set(this.player.play.moves.map(([at]) => at));
    return [...times].flatMap(at => this.labels.get(at) ?? ['']);
  }

  /** The places that the reader can act on now. @type {(places: Place[]) => Gesture[]} */
  offered(places) {
    const { player, choice } = this,
      tool = tools(player)[this.tool];
    return places.flatMap(place => {
      const { node, flight } = place,
        gesture = this.#gesture(place, tool);
      if (!gesture) return [];
      if (choice && (flight || node !== undefined)) {
        const what = node === undefined ? this.#describe(flight) : nameOf(player.film, node);
        const select = () => (node === undefined ? choice.message(flight) : choice.node(node));
        return { ...gesture, place, label: `Select ${what}`, select };
      }
      const label = place.label ?? gesture.label;
      return player.canMove && gesture.moves.length ? { ...gesture, label, place } : [];
    });
  }

  /** Makes gestures as one move, which one Undo takes back. @param {Gesture[]} all */
  async make(all) {
    const { player } = this;
    if (!all.length || all[0].select) return all[0]?.select?.();
    this.pending++;
    await player.move(...all.flatMap(it => it.moves));
    this.pending--;
    if (player.error) return;
    const [at = 0] = player.play.moves.at(-1) ?? [];
    this.labels.set(at, all.map(it => it.label));
    if (this.resumes && !this.choice && !player.isTurnBased) player.start();
    else player.changed();
  }

  /**
   * The cuts that a straight drag makes: the links that it crosses or, in a picture without
   * individual links, a partition between the servers on its two sides.
   * @type {(places: Place[], from: number[], to: number[]) => Gesture[]}
   */
  sliced(places, [x0, y0], [x1, y1]) {
    const length = Math.hypot(x1 - x0, y1 - y0),
      [dx, dy] = [(x1 - x0) / length, (y1 - y0) / length];
    /** Each server's position along the drag and across it. @type {Map<number, number[]>} */
    const servers = new Map();
    for (const { node, x, y, w, h } of places) {
      const [right, down] = [x + w / 2 - x0, y + h / 2 - y0];
      if (node !== undefined) servers.set(node, [right * dx + down * dy, down * dx - right * dy]);
    }
    /** @type {(sides: Sides) => boolean} */
    const isCrossed = sides => {
      const [a, b] = sides.map(([node]) => servers.get(node) ?? [0, 0]);
      const along = a[0] + ((b[0] - a[0]) * a[1]) / (a[1] - b[1]);
      return a[1] * b[1] < 0 && -REACH <= along && along <= length + REACH;
    };
    /** @type {(sign: number) => number[]} */
    const side = sign => [...servers].flatMap(([node, [, off]]) => (off * sign > 0 ? node : []));
    const wires = places.flatMap(({ link }) => (link?.flat().length === 2 ? [link] : []));
    /** @type {Sides[]} */
    const links = wires.length > 1 ? wires.filter(isCrossed) : [[side(1), side(-1)]];
    const intact = links.filter(link => !isSeparated(this.player, link));
    return this.offered(intact.map(link => ({ x: x0, y: y0, w: 0, h: 0, link })));
  }

  /** @type {(flight?: Flight) => string} */
  #describe(flight) {
    const [from, to] = [flight?.from, flight?.to].map(it => nameOf(this.player.film, it ?? 0));
    return `the message from ${from} to ${to}: ${visible(flight?.text ?? '', 60)}`;
  }

  /** @type {(place: Place, tool: Tool) => Omit<Gesture, 'place'> | undefined} */
  #gesture({ node, flight, link, timer, writeTo, act }, tool) {
    if (act) return act;
    const { player } = this,
      { film, time } = player;
    if (flight) {
      const label = `Drop ${this.#describe(flight)}`;
      return { key: `message ${flight.message}`, label, moves: lose(player, flight) };
    }
    if (link) {
      const name = link.map(side => side.map(it => nameOf(film, it)).join(', ')).join('–');
      return isSeparated(player, link)
        ? { key: `link ${name}`, label: `Repair ${name}`, moves: repair(player, link) }
        : { key: `link ${name}`, label: `Cut ${name}`, moves: [cut(link)] };
    }
    if (timer) {
      const label = `Time out ${nameOf(film, timer.node)}`;
      return { key: `timer ${timer.node}`, label, moves: fire(player, timer.node, timer.kind) };
    }
    if (writeTo !== undefined) {
      const moves = [`ask ${named([writeTo])}: ${requests(film)[0]?.[1]}`];
      return { key: `write ${writeTo}`, label: `Write to ${nameOf(film, writeTo)}`, moves };
    }
    if (node === undefined) return undefined;
    const name = nameOf(film, node),
      verb = status(film, node, eventAt(film, time)).isDown ? 'Restart' : 'Crash';
    const label = this.tool ? `${name}: ${tool.text}` : `${verb} ${name}`;
    return { key: `node ${node}`, label, moves: tool.moves(node) };
  }
}

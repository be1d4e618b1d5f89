/**
 * Where films come from. The nodes of figures and demos run in the page, as WebAssembly. A saved
 * run may have any node, so `splitbrain view` runs that natively.
 */
import { get, post } from '../api.js';
import { asset, decodeBase64, isTour, tourRoot } from '../site/assets.js';
import { findings } from '../site/host.js';
import { standalonePage } from '../site/save.js';

/** @type {(path: string) => Promise<any>} */
const json = async path => (await get(path)).json();

/** @type {(fragment: string) => string} */
export const playgroundUrl = fragment =>
  new URL(fragment, isTour() ? location.href : new URL('/stage.html', location.href)).href;

/** @type {Engine['film']} */
async function onServer({ id }, bug, play) {
  return (await post('/api/v1/stage', { piece: id, bug, play })).arrayBuffer();
}

/** @type {Required<Engine>} */
const served = {
  isInPage: false,
  list: () => json('/api/v1/stage'),
  piece: async id => ({ id, ...(await json(`/api/v1/stage/${encodeURI(id)}`)) }),
  film: (piece, bug, play) => (piece.modules ? inPage.film : onServer)(piece, bug, play),
  later: (piece, bug, play) => inPage.later(piece, bug, play),
  chapter: name => `/guide/${name}`,
  findings: () => json('/api/v1/findings'),
  shareablePage: async () => (await get('/tour/raft.html')).text(),
};

/** @type {Map<string, Promise<WebAssembly.Module>>} */
const modules = new Map();

/** @type {(name: 'nodes' | 'scaling') => Promise<WebAssembly.Module>} */
export async function compile(name) {
  const file = isTour()
    ? new Blob([decodeBase64(await asset(name))])
    : await (await get(`/stage/${name}.wasm.gz`)).blob();
  const unpacked = file.stream().pipeThrough(new DecompressionStream('gzip'));
  return WebAssembly.compile(await new Response(unpacked).arrayBuffer());
}

/**
 * The film of an order. A panic ends an instance of the module. The next instance is told in which
 * call it comes, and treats it as the simulator does elsewhere: as a crash and a finding.
 *
 * Orders that pass the same `kept` object share an instance, which is faster.
 *
 * The tour's worker is built from this function's source, so it must be self-contained.
 * @type {(module: WebAssembly.Module, order: object, kept?: { instance?: WebAssembly.Instance })
 * => Promise<ArrayBuffer>}
 */
export async function filmed(module, order, kept = {}) {
  // Each panic costs one more run.
  const PANICS_MAX = 20;
  for (const panics = []; panics.length <= PANICS_MAX;) {
    kept.instance ??= await WebAssembly.instantiate(module);
    const it = /** @type {any} */ (kept.instance.exports);
    /** @type {() => ArrayBuffer} */
    const output = () =>
      it.memory.buffer.slice(it.address() >>> 0, (it.address() >>> 0) + it.length());
    const input = new TextEncoder().encode(JSON.stringify([order, panics]));
    it.resize(input.length);
    new Uint8Array(it.memory.buffer).set(input, it.address() >>> 0);
    let isFilm;
    try {
      isFilm = it.play();
    } catch (trap) {
      kept.instance = undefined;
      if (!it.last_panic()) throw trap;
      if ('trial' in order) {
        it.end_trial();
        return output();
      }
      panics.push(JSON.parse(new TextDecoder().decode(output())));
      continue;
    }
    if (isFilm) return output();
    throw new Error(new TextDecoder().decode(output()));
  }
  throw new Error('the node keeps panicking');
}

/** The worker that makes a film beside the page. @type {Worker | undefined} */
let worker;
let inlineWorkerUrl = '';

/** A page on disk can't load worker.js, so it creates an equivalent script. */
function workerUrl() {
  if (!isTour()) return '/web/stage/worker.js';
  const source = `onmessage = ({ data }) => (${filmed})(...data).then(postMessage, reportError);
    onmessageerror = reportError;`;
  return (inlineWorkerUrl ||= URL.createObjectURL(new Blob([source], { type: 'text/javascript' })));
}

/** The server's content security policy only lets a worker start from a trusted URL. */
const workerRules = { createScriptURL: workerUrl },
  workerPolicy =
    /** @type {any} */ (globalThis).trustedTypes?.createPolicy('worker', workerRules) ?? workerRules;

/**
 * Like `filmed`, while the page goes on. Only the latest order is finished: an earlier one gets
 * no film.
 * @type {(module: WebAssembly.Module, order: object) => Promise<ArrayBuffer | null>}
 */
export function beside(module, order) {
  worker?.dispatchEvent(new MessageEvent('message'));
  const type = isTour() ? 'classic' : 'module',
    own = (worker = new Worker(workerPolicy.createScriptURL(''), { type }));
  own.postMessage([module, order]);
  return new Promise(resolve => {
    own.onerror = () => resolve(filmed(module, order));
    own.onmessage = ({ data }) => resolve(data);
  }).finally(() => own.terminate());
}

/** @type {(piece: Piece, bug: string | null) => Promise<WebAssembly.Module>} */
function moduleOf({ node, modules: names = {} }, bug) {
  const name = /** @type {'nodes' | undefined} */ (names[bug ?? node]);
  if (!name) throw new Error('this bug cannot be planted here');
  return loadModule(name);
}

/** Compiles a module only once. @param {'nodes'} name */
export function loadModule(name) {
  const module = modules.get(name) ?? compile(name);
  modules.set(name, module);
  module.catch(() => modules.delete(name));
  return module;
}

/** @type {(piece: Piece, bug: string | null, play: Play) => object} */
const order = ({ node, source }, bug, play) => ({ node: bug ?? node, source, play });

/** The figures and demos of the tour, by ID. @returns {Promise<Map<string, Omit<Piece, 'id'>>>} */
const pieces = async () => new Map(Object.entries(await asset('pieces')));

/** @type {Required<Engine>} */
const inPage = {
  isInPage: true,
  list: async () => [...(await pieces())].map(([id, { title }]) => [id, title]),
  async piece(id) {
    const piece = (await pieces()).get(id);
    if (!piece) throw new Error(`there is no figure or demo called "${id}"`);
    return { id, ...piece };
  },
  film: async (piece, bug, play) => filmed(await moduleOf(piece, bug), order(piece, bug, play)),
  later: async (piece, bug, play) => beside(await moduleOf(piece, bug), order(piece, bug, play)),
  findings,
  chapter: name => `${tourRoot()}${name}.html`,
  shareablePage: standalonePage,
};

/** Only the pages of the server have its key. @type {() => Required<Engine>} */
export const engine = () => (document.querySelector('meta[name=key]') ? served : inPage);

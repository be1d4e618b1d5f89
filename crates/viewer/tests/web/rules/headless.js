/** Attacks answers without a browser, using the tour's WebAssembly module. */
import { Attack } from '../../../web/rules/attack.js';
import { tellStory } from '../../../web/rules/story.js';
import { filmed } from '../../../web/stage/engine.js';
import { readAsset, readModule } from '../tour-assets.js';

export const RULES = readAsset('rules');

const module = readModule('nodes');
const kept = {};
export const send = order => filmed(module, order, kept);

export const attack = (rule, text) => new Attack(send, rule, text);

/** The story that a reader sees after this loss. */
export const storyOf = (rule, text, loss) => tellStory(send, rule, loss.run, { text, loss });

/** What a reader has written for each rule. It is part of their progress. */
import { announceStoreChange, store } from '../stage/storage.js';

/** Longer than any answer that the page accepts, but too short to fill the store. */
const DRAFT_MAX = 2000;

/** The latest answer that survived its attack, or ''. @param {string} name */
export const savedAnswer = name => store.get(`rule/${name}/answer`);

/** What the blank held last. @param {string} name */
export const savedDraft = name => store.get(`rule/${name}/draft`) || savedAnswer(name);

/** @type {(name: string, text: string) => void} */
export function saveDraft(name, text) {
  store.set(`rule/${name}/draft`, text.slice(0, DRAFT_MAX));
}

/** @type {(name: string, text: string) => void} */
export function saveAnswer(name, text) {
  store.set(`rule/${name}/answer`, text);
  saveDraft(name, text);
  announceStoreChange();
}

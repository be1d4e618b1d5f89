/** Explains what the dashboard shows. */
import { score } from './model.js';

/** @import { Dashboard, Settings } from './model.js' */
/** @import { Tunnel } from './sales.js' */

/** The goal for a minute's first result, in seconds. */
export const MAX_WAIT = 30;

/** @typedef {{ headline: string, detail: string, tone: '' | 'good' | 'bad' }} Report */

/** @type {(count: number, noun: string) => string} */
const plural = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** @type {(tunnel: Tunnel, now: number) => Report} */
export function describeMoment(tunnel, now) {
  const detail = now < tunnel.to
    ? "Website sales arrive at once. The conductor's phone keeps its sales while it's in a tunnel."
    : 'The train has left the tunnel, and the phone uploads all its sales together.';
  return { headline: '', detail, tone: '' };
}

/** @type {(dashboard: Dashboard, settings: Settings) => Report} */
export function describeResult(dashboard, settings) {
  const { wrong, wait, corrections } = score(dashboard);
  if (wrong > 0) {
    const detail = settings.usesEventTime
      ? `The job dropped ${plural(dashboard.dropped.length, 'late sale')}, because it ` +
        'had already closed their minutes.'
      : "The phone's sales were counted when they arrived, so the dashboard shows a rush that " +
        'never happened.';
    return { headline: `${plural(wrong, 'wrong count')}.`, detail, tone: 'bad' };
  }
  if (wait > MAX_WAIT) {
    return {
      headline: 'Right, but slow.',
      detail: `Results take up to ${wait} s, even for minutes with no late sales. ` +
        'Can you publish early, and correct the count afterwards?',
      tone: '',
    };
  }
  return {
    headline: 'Fast, and right in the end.',
    detail: `First results took at most ${wait} s, and ${plural(corrections, 'correction')} ` +
      'followed. But a phone can always stay offline for longer than you allow.',
    tone: 'good',
  };
}

/** Walks the reader through a task, pointing to one step at a time. */
import { progress } from './solution.js';

export class Coach {
  #advice = '';

  /**
   * @param {Gestures} gestures
   * @param {() => Place[]} places returns the places of the current frame
   */
  constructor(gestures, places) {
    this.gestures = gestures;
    this.places = places;
  }

  /** Points to the next step, and returns its text. @param {Task | undefined} task */
  advise(task) {
    const { gestures } = this,
      { isPlaying, waiting } = gestures.player;
    gestures.suggested = [];
    if (!task) return (this.#advice = '');
    // A step's text describes the result of the previous one, so it waits for the turn to end.
    if (isPlaying || waiting || gestures.pending) return this.#advice;
    const at = progress(task, gestures.made);
    if (typeof at === 'string')
      return (this.#advice = "You're off the suggested path. Keep exploring, or press Undo.");
    gestures.suggested = at.left;
    return (this.#advice = `${at.step + 1}/${task.steps.length} ${task.steps[at.step].text}`);
  }

  /** Takes back moves until the steps apply again. @param {Task} task */
  async backtrack(task) {
    const { gestures } = this;
    while (typeof progress(task, gestures.made) === 'string') {
      await gestures.player.undo();
      if (gestures.player.error) return;
    }
  }

  /** Makes the next step for the reader. @param {Task} task */
  async step(task) {
    const { gestures } = this;
    if (gestures.player.waiting) return;
    const at = progress(task, gestures.made),
      wasPlaying = gestures.player.isPlaying;
    gestures.player.settle();
    if (at === 'done' && wasPlaying) return;
    if (typeof at === 'string') return this.backtrack(task);
    const next = gestures.offered(this.places()).filter(it => at.left.includes(it.label));
    // A dropped message can make the next step impossible.
    await (next.length ? gestures.make(next) : gestures.player.undo());
  }
}

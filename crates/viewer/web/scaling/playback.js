/** The clock that plays a run. It only ticks while the picture is on screen. */
import { SECOND } from './numbers.js';

const REDUCED_MOTION = matchMedia('(prefers-reduced-motion: reduce)');
/** How long before its failure a lost run starts playing. */
const LEAD_IN = 2 * SECOND;
/** An opening has no pause button, so it stops after this long. */
const OPENING = 5 * SECOND;

export class Playback {
  /** @type {(() => void)[]} */
  listeners = [];
  /** @type {Scaling.Report | null} */
  report = null;
  time = 0;
  isPlaying = false;
  #end = 0;
  #isVisible = true;
  #frame = 0;

  /** @param {Element} picture */
  watch(picture) {
    new IntersectionObserver(entries => {
      this.#isVisible = entries[entries.length - 1].isIntersecting;
      this.seek(this.time, this.isPlaying);
    }).observe(picture);
  }

  /** @param {Scaling.Report | null} report */
  load(report) {
    if (report === this.report) return;
    this.report = report;
    this.#end = report?.duration ?? 0;
    this.cue();
  }

  /** @param {Scaling.Opening} opening @param {boolean} autoplay */
  loadOpening({ report, at }, autoplay) {
    if (report === this.report) return;
    this.report = report;
    this.#end = Math.min(report.duration, at + OPENING);
    const isStill = REDUCED_MOTION.matches || !autoplay;
    this.seek(isStill ? this.#end : at, !isStill);
  }

  /** Plays a win from its start, and a loss from just before its failure. */
  cue() {
    const { failure, day, events } = this.report ?? {};
    // A request that has vanished with its machine leaves no trace to replay.
    const causedAt = failure && day ? events?.[0].at : undefined;
    const failedAt = failure?.request?.start ?? causedAt;

    if (REDUCED_MOTION.matches) this.seek(failedAt ?? (this.report?.duration ?? 0) / 2, false);
    else this.seek((failedAt ?? 0) - LEAD_IN, true);
  }

  toggle() {
    this.seek(this.time === this.report?.duration ? 0 : this.time, !this.isPlaying);
  }

  /** @type {(time: number, isPlaying: boolean) => void} */
  seek(time, isPlaying) {
    const end = this.#end,
      startedMs = performance.now();
    this.time = Math.max(0, Math.min(end, time));
    this.isPlaying = isPlaying && this.time < end;
    for (const listener of this.listeners) listener();
    cancelAnimationFrame(this.#frame);
    if (!this.isPlaying || !this.#isVisible) return;
    this.#frame = requestAnimationFrame(() => {
      // A background tab gets no frames, and shouldn't skip ahead when it returns.
      const elapsedMs = Math.min(200, performance.now() - startedMs);
      this.seek(this.time + elapsedMs * 1000, true);
    });
  }
}

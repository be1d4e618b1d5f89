/** The scenes in which the reader causes a failure, or adds a remedy with one button. */
import { h } from '../dom.js';
import { cueButton } from './controls.js';
import { filmScene } from './films.js';

/** @type {(stage: SceneStage, plan: ScenePlan) => Promise<void>} */
export async function playScene(stage, plan) {
  const { picture, send, signal, text } = stage;
  const film = await filmScene(send, plan);
  const failure = plan.failure && (await filmScene(send, plan.failure));
  signal.throwIfAborted();

  const playToEnd = async () => {
    stage.begin();
    if (await picture.playTo(film.header.end)) stage.finish();
  };

  if (failure) {
    const onclick = () => {
      picture.show(film, film.begin, plan);
      stage.offer();
      void playToEnd();
    };
    // By the end of the failure, the overlap has been erased.
    if (plan.showsOverlap) picture.show(film, film.begin, plan);
    else picture.show(failure, failure.header.end, plan.failure);
    stage.offer(h('button', { type: 'button', className: 'primary', onclick }, text.action));
    return;
  }

  picture.show(film, film.begin, plan);
  const [, afterCue] = film.paragraphs;
  if (!(await picture.playTo(afterCue.from))) return;

  const { cue = {} } = plan;
  const onclick = () => {
    picture.offer();
    void playToEnd();
  };
  picture.offer(cueButton(cue, picture.boxOf(cue), text.action, onclick));
}

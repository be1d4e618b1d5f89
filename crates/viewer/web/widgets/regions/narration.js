/** Explains how a run ended, and what its policy cost. */

/** @import { Run, Setup } from './model.js' */

/** @param {Setup} setup @param {Run} run @returns {[string, '' | 'good' | 'bad']} */
export function narrate({ policy, isEastCutOff }, { clicks, lost }) {
  const [aliceWait, bobWait] = clicks.map(({ start, end }) => end - start);
  const stranded = clicks.find(({ outcome }) => outcome === 'timeout')?.user;
  if (lost.length > 0) {
    const when = isEastCutOff ? 'When the links returned' : 'When the copies crossed';
    return [`Both regions saw a free seat and confirmed it. ${when}, Bob’s booking overwrote `
      + `${lost[0]}’s, and nobody got an error.`, 'bad'];
  }
  if (policy === 'lastWriter') {
    return ['Alice’s booking reached the west before Bob clicked, so he was turned away. '
      + 'Neither of them waited for another region.', ''];
  }
  if (stranded && policy === 'home') {
    return [`Nothing is lost, but ${stranded} can’t reach the seat’s home. Nobody in the west `
      + 'can change this row until the links return.', ''];
  }
  if (stranded) {
    return [`West and Central still form a majority, so Bob books in ${bobWait} ms. `
      + `${stranded} times out, because the east can’t commit anything alone.`, ''];
  }
  if (policy === 'home') {
    return [`Only the east decides, so the seat is sold once. Alice waits ${aliceWait} ms, but `
      + `Bob waits ${bobWait} ms for the round trip. What if the east is cut off?`, 'good'];
  }
  return [`The seat is sold once, but even Alice waits ${aliceWait} ms for a second region’s `
    + `vote. Bob also has to reach the leader, and waits ${bobWait} ms.`, 'good'];
}

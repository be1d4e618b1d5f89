/** Reads the words of each scene from the front page, where they stand as ordinary sections. */

/** @type {(element: Element) => SceneText[]} */
export function readScenes(element) {
  return [...element.querySelectorAll('h2')].map(heading => {
    const blocks = blocksAfter(heading);
    /** @param {string} selector */
    const find = selector => blocks.find(block => block.matches(selector));
    const quote = find('blockquote')?.querySelector('p');

    // In a quote, the bold words say what the reader does, and the rest is what comes of it.
    const action = quote?.querySelector('strong');
    action?.remove();

    return {
      id: heading.id,
      title: heading.textContent ?? '',
      prompt: promptOf(find('[data-rule]')) ?? [...(find('p')?.childNodes ?? [])],
      action: action?.textContent?.replace(/\.$/, '') ?? '',
      outcome: [...(quote?.childNodes ?? [])],
      links: [...(find('ul')?.querySelectorAll('a') ?? [])],
    };
  });
}

/** @param {Element} heading */
function blocksAfter(heading) {
  const blocks = [];
  let next = heading.nextElementSibling;
  while (next && next.tagName !== 'H2') {
    blocks.push(next);
    next = next.nextElementSibling;
  }
  return blocks;
}

/** A rule's task stands between a bold lead and an answer in italics. @param {Element} [rule] */
function promptOf(rule) {
  const nodes = rule?.querySelector('p')?.childNodes;
  return nodes && [...nodes].slice(1, -1);
}

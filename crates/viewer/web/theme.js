/** Reads the colours of theme.css: it is the only place that has them. */

const PAIR = /--([\w-]+):\s*(?:light-dark\((#\w+),\s*(#\w+)\)|([^;]+));/g;

/**
 * The colours and fonts for a light or a dark page, by name.
 * @type {(css: string, isDark: boolean) => Palette}
 */
export function colours(css, isDark) {
  /** @type {Palette} */
  const all = {};
  for (const [, name, light, dark, other] of css.matchAll(PAIR)) {
    all[name] = other ?? (isDark ? dark : light);
  }
  return all;
}

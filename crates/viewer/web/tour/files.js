/**
 * Lets the site's scripts run from a single file. esbuild replaces their calls to the global
 * `fetch` with this one, which reads the files that xtask/src/tour/page.rs has embedded.
 */

/** The page as it was before any script changed it. */
const ORIGINAL = `<!doctype html>\n${document.documentElement.outerHTML}`;

/** @type {(url: string | URL) => Promise<Response>} */
export async function fetch(url) {
  const { protocol, pathname } = new URL(url),
    path = pathname.slice(1);
  if (protocol === 'data:') return window.fetch(url);
  if (path === document.documentElement.dataset.tour) return new Response(ORIGINAL);
  const base64 = document.getElementById(path)?.textContent;
  if (!base64) throw new Error("this page doesn't include that figure");
  const text = atob(base64),
    bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return new Response(bytes);
}

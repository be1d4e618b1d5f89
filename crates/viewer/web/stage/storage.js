/** Keeps small values between visits. */

/** The longest time for which browsers keep a cookie. */
const COOKIE_AGE_S = 400 * 24 * 60 * 60;

/**
 * Firefox gives each file on disk its own local storage, but shares a directory's cookies.
 * @type {(key: string, value: string) => void}
 */
export function shareOnDisk(key, value) {
  if (location.protocol !== 'file:') return;
  document.cookie = `${key}=${value}; max-age=${COOKIE_AGE_S}; samesite=strict`;
}

/** @param {string} key */
export function sharedOnDisk(key) {
  const cookie = document.cookie.split('; ').find(entry => entry.startsWith(`${key}=`));
  return cookie?.slice(key.length + 1) ?? null;
}

/** Reads or updates a saved value. @type {(key: string, value?: string) => string | null} */
export function remembered(key, value) {
  try {
    if (value) localStorage.setItem(key, value);
    return localStorage.getItem(key);
  } catch {
    // The page still works in a browser that blocks storage.
    return null;
  }
}

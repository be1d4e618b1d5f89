/** Keeps small values between visits. */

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

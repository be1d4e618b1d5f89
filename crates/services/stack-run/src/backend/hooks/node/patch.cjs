// Intercepts the methods of Node.js and of drivers.

"use strict";

const { attempt } = require("./channel.cjs");

/**
 * Replaces a method, if it exists. `wrapper` may change the arguments before it calls `proceed`.
 * @param {any} object
 * @param {string} name
 * @param {(proceed: () => any, self: any, args: any[]) => unknown} wrapper
 */
function around(object, name, wrapper) {
  if (typeof object[name] !== "function") return;
  // The program may still replace an inherited method.
  const own = Object.hasOwn(object, name) ? object[name] : undefined;
  const value = new Proxy(object[name], {
    apply(_, self, args) {
      const method = own ?? Object.getPrototypeOf(object)[name];
      return wrapper(() => Reflect.apply(method, self, args), self, args);
    },
  });
  Reflect.defineProperty(object, name, { value, configurable: true, writable: true });
}

/**
 * @param {any} object
 * @param {string} name
 * @param {(self: any, args: any[]) => unknown} observer Its errors are ignored.
 */
function before(object, name, observer) {
  around(object, name, (proceed, self, args) => {
    attempt(() => observer(self, args));
    return proceed();
  });
}

module.exports = { around, before };

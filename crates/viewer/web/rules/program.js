/** Builds a Rust program from a node's file and the reader's rules. */

/** `cargo example` finds the program under this name. It is listed in .gitignore. */
export const PROGRAM = 'my_raft';

const MAIN = `
fn main() -> std::process::ExitCode {
    splitbrain::Test::<RaftBasic>::new().named("my-raft").main()
}
`;

/** The names of the rules that a file leaves blank, in order. @param {CodePart[]} file */
export const blanksIn = file => file.flatMap(part => (typeof part === 'string' ? [] : part.rule));

/** @type {(file: CodePart[], answerTo: (rule: string) => string) => string} */
export function programOf(file, answerTo) {
  const source = file.map(part => (typeof part === 'string' ? part : ended(answerTo(part.rule))));

  // In a program, nothing is public, and an answer need not use every name in scope.
  const allowed = '#![allow(unused, missing_docs, unreachable_pub)]\n\nuse ';
  return source.join('').replace(/^use /m, allowed) + MAIN;
}

/** A line comment must not swallow the semicolon that follows. @param {string} answer */
const ended = answer => (answer.includes('//') ? `${answer}\n` : answer);

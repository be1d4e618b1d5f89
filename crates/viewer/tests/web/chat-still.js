/** `node chat-still.js SCRIPT` prints a chat figure's static image, with its script embedded. */
import { readFileSync } from 'node:fs';
import { layOut } from '../../web/chat/picture.js';
import { play, readScript } from '../../web/chat/script.js';
import { Sheet } from '../../web/sheet.js';
import { coloursOf } from '../../web/stage/views/chat-marks.js';
import { themed } from './themed.js';

const text = readFileSync(process.argv[2], 'utf8');
const { title, orders, tasks: [{ start, clicks }] } = readScript(text);
// Show the first task solved, unless solving it means choosing another sort order.
const chat = play(orders.length > 1 ? start : [...start, ...clicks]);
const { picture, bubbles } = layOut(chat, orders[0], 720), sheet = new Sheet();
for (const { post, state, stamp, x, y, w, h } of bubbles) {
  const [line, fill] = coloursOf(post.id);
  const style = {
    flying: { fill, stroke: line, dash: [5, 4], r: h / 2 },
    shown: { fill },
    held: { stroke: 'edge', dash: [2, 2] },
    wrong: { fill, stroke: 'bad' },
  }[state];
  sheet.rect('text', x, y, w, h, { r: 8, width: 2, ...style });
  sheet.text('text', x + 10, y + h / 2, post.text, { size: 14 });
  sheet.text('text', x + w - 10, y + h / 2, stamp, { anchor: 'end' });
}
picture.shapes.push(...sheet.shapes());
process.stdout.write(themed(picture, title, `<metadata><![CDATA[${text}]]></metadata>\n`));

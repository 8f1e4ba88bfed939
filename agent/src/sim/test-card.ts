/** Draws the screenshot of a simulated VM: colour bars with a caption. */
import { encodePng } from '../vms/consoles/index.ts'

const BARS = [0xd0d0d0, 0xd0d000, 0x00d0d0, 0x00d000, 0xd000d0, 0xd00000, 0x0000d0, 0x303030]
const WORD = [
  ' ### ### #   # # # #    #  ### ### ## ',
  ' #    #  ## ## # # #   # #  #  #   # #',
  ' ###  #  # # # # # #   ###  #  ##  # #',
  '   #  #  #   # # # #   # #  #  #   # #',
  ' ### ### #   # ### ### # #  #  ### ## ',
]

/** Pixels in a dot of the word. */
const DOT = 14
const [WIDTH, HEIGHT] = [720, 400]
const TOP = 280

/** The picture, in PNG. */
export function drawTestCard(): Promise<Uint8Array> {
  const pixels = Buffer.alloc(WIDTH * HEIGHT * 3)
  for (let y = 0; y < HEIGHT; y++) {
    for (let x = 0; x < WIDTH; x++) pixels.writeUIntBE(colourAt(x, y), (y * WIDTH + x) * 3, 3)
  }

  return encodePng({ width: WIDTH, height: HEIGHT, pixels })
}

function colourAt(x: number, y: number): number {
  if (y < TOP - 2 * DOT) return BARS[Math.floor((x * BARS.length) / WIDTH)]!

  const left = Math.floor((WIDTH - WORD[0]!.length * DOT) / 2)
  const dot = WORD[Math.floor((y - TOP) / DOT)]?.[Math.floor((x - left) / DOT)]
  return dot === '#' ? 0xffffff : 0x101010
}

/** Natural sort order for names: English collation, with numbers compared by value. */

/** The signs of devices' names, in Unicode's order; digits and then letters follow them. */
const SIGNS = ' _-:./'
const DIGIT = SIGNS.length
const RANKS = Int8Array.from({ length: 128 }, (_, code) => {
  const character = String.fromCharCode(code).toLowerCase()
  if (/\d/.test(character)) return DIGIT
  return /[a-z]/.test(character) ? character.charCodeAt(0) : SIGNS.indexOf(character)
})

const END = -2
/** What `indexOf` gives for any other character. */
const UNKNOWN = -1

let collator: Intl.Collator | undefined

/** Order of names with numbers in them: sda2 before sda10. */
export function byName(a: string, b: string): number {
  if (a === b) return 0

  const order = byPlainName(a, b)
  if (order !== 0) return order

  // Unicode's tables take 15 ms and 2.5 MiB, which most agents never need.
  collator ??= new Intl.Collator('en', { numeric: true })
  return collator.compare(a, b)
}

/** What the collator would say; 0 where it takes its tables to know. */
function byPlainName(a: string, b: string): number {
  for (let i = 0, j = 0; ;) {
    const [one, other] = [rankAt(a, i), rankAt(b, j)]
    if (one === UNKNOWN || other === UNKNOWN) return 0
    if (one !== other || one === END) return Math.sign(one - other)

    const [from, otherFrom] = [i++, j++]
    if (one !== DIGIT) continue

    while (rankAt(a, i) === DIGIT) i++
    while (rankAt(b, j) === DIGIT) j++

    // A number may go on in digits of another script.
    if (rankAt(a, i) === UNKNOWN || rankAt(b, j) === UNKNOWN) return 0

    const [x, y] = [Number(a.slice(from, i)), Number(b.slice(otherFrom, j))]
    if (Math.max(x, y) > Number.MAX_SAFE_INTEGER) return 0
    if (x !== y) return Math.sign(x - y)
  }
}

function rankAt(name: string, at: number): number {
  return at < name.length ? (RANKS[name.charCodeAt(at)] ?? UNKNOWN) : END
}

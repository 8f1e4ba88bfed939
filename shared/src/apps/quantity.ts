/** Parses and formats Kubernetes resource quantities, such as "500m", "2" and "10Gi". */

const UNITS: Readonly<Record<string, number>> = {
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
}

const QUANTITY = /^([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)([numk]|[MGTPE]i?|Ki)?$/

/** The number that a quantity such as "500m" or "10Gi" stands for; raises a RangeError. */
export function parseQuantity(quantity: string): number {
  const [, number, unit = ''] = QUANTITY.exec(quantity) ?? []
  if (number === undefined) throw new RangeError(`"${quantity}" is not a quantity such as 10Gi`)
  return Number(number) * UNITS[unit]!
}

/** Bytes as the shortest quantity that says them exactly. */
export function formatBytes(bytes: number): string {
  for (const unit of ['Ti', 'Gi', 'Mi', 'Ki'] as const) {
    if (bytes % UNITS[unit]! === 0 && bytes > 0) return `${bytes / UNITS[unit]!}${unit}`
  }

  return String(Math.floor(bytes))
}

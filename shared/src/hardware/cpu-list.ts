/** Parses the kernel's CPU list format. */

/** The CPUs of a list such as "0-3,8". */
export function parseCpuList(text: string): number[] {
  return text.split(',').flatMap((part) => {
    const [first = Number.NaN, last = first] = part.split('-').map(Number)
    if (part.trim() === '' || !Number.isInteger(first) || !Number.isInteger(last)) return []
    return Array.from({ length: Math.max(0, last - first + 1) }, (_, index) => first + index)
  })
}

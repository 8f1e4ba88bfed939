/** Wraps the safety guards as their modules load, so that one process can disable any of them. */
import { registerHooks } from 'node:module'
import { isDeepStrictEqual } from 'node:util'
import { GUARDS, type GuardName } from './catalog.ts'

/** The guards that have objected to something since this set was cleared. */
export const reached = new Set<GuardName>()
/** The guards that allow everything. */
export const disabled = new Set<GuardName>()
/** The guards whose modules have not been loaded. */
export const unwrapped = new Set(Object.keys(GUARDS) as GuardName[])

type GuardFunction = (...args: unknown[]) => unknown

/** Called by the instrumented modules. */
export function wrapGuard(name: GuardName, guard: GuardFunction): GuardFunction {
  const { permit } = GUARDS[name]
  unwrapped.delete(name)

  return (...args) => {
    if (disabled.has(name)) return permit

    try {
      const result = guard(...args)
      if (!reached.has(name) && !isDeepStrictEqual(result, permit)) reached.add(name)
      return result
    } catch (refusal) {
      reached.add(name)
      throw refusal
    }
  }
}

/** Call this before importing the product. No file is changed. */
export function instrumentGuards(): void {
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      const names = [...unwrapped].filter((name) => url.endsWith(`/${GUARDS[name].file}`))
      if (names.length === 0) return loaded

      // A declared function can be reassigned, and its importers see the new value.
      const source = [
        String(loaded.source),
        `import { wrapGuard } from ${JSON.stringify(import.meta.url)}`,
        ...names.map((name) => `${name} = wrapGuard('${name}', ${name})`),
      ]

      return { ...loaded, source: source.join('\n') }
    },
  })
}

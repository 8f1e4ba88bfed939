/** Hash routing. The URL holds the page, filter and selection, so every view can be shared. */
import { useLayoutEffect } from 'preact/hooks'
import { useRedraw } from './redraw.ts'

/** "#/volumes/db?q=x" as its parts. */
export interface HashRoute {
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

export function currentRoute(): HashRoute {
  const [path = '', query] = location.hash.replace(/^#\/?/, '').split('?')
  return { path: path.split('/').map(decoded), query: new URLSearchParams(query) }
}

/** A malformed URL must not result in a blank page. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** A link to a page: `routeHref('volumes', 'db')`. */
export function routeHref(...path: readonly string[]): string {
  return `#/${path.map(encodeURIComponent).join('/')}`
}

/** The current route; re-renders when it changes. */
export function useRoute(): HashRoute {
  const redraw = useRedraw()
  useLayoutEffect(() => {
    addEventListener('hashchange', redraw)
    return () => removeEventListener('hashchange', redraw)
  }, [redraw])

  return currentRoute()
}

/** Changes parameters without a new entry in the history, for what is typed or switched. */
export function setQuery(changes: Readonly<Record<string, string | undefined>>): void {
  const { path, query } = currentRoute()
  for (const [key, value] of Object.entries(changes)) {
    if (value) query.set(key, value)
    else query.delete(key)
  }

  history.replaceState(null, '', `${routeHref(...path)}${query.size > 0 ? `?${query}` : ''}`)
  dispatchEvent(new Event('hashchange'))
}

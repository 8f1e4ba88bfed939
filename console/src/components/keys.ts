/** A hook for the keyboard shortcuts of the current page. */
import { useLayoutEffect, useRef } from 'preact/hooks'

/** Called with "j", "k", "x", "Enter" and "Escape" while the component is there. */
export function usePageKeys(onKey: (key: string) => void): void {
  // Effects come after the next picture, and who types fast is faster.
  const latest = useRef(onKey)
  latest.current = onKey
  useLayoutEffect(() => {
    const listener = (event: Event) => latest.current((event as CustomEvent<string>).detail)
    addEventListener('page-key', listener)
    return () => removeEventListener('page-key', listener)
  }, [])
}

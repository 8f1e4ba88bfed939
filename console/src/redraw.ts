/** A hook that forces a component to re-render. */
import { useReducer } from 'preact/hooks'

/** Returns a stable function that rerenders the component. */
export function useRedraw(): () => void {
  const [, redraw] = useReducer((times: number, _: undefined) => times + 1, 0)
  return redraw as () => void
}

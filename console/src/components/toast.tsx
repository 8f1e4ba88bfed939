/** Toast notifications. */
import { type ComponentChildren, render } from 'preact'

const SHOWN_MS = 4_000
let timer: ReturnType<typeof setTimeout> | undefined

/** Shows it below the page, and reads it to those who cannot see it. */
export function toast(content: ComponentChildren): void {
  const place = document.querySelector('#toast')
  if (!place) return

  clearTimeout(timer)
  render(<p class="toast">{content}</p>, place)
  timer = setTimeout(() => render(null, place), SHOWN_MS)
}

/** Opens an action's dialog outside the page, so it outlives the row or button that opened it. */
import { render } from 'preact'
import type { Managed } from './action.ts'
import { ActionDialog, type ActionDialogProps } from './dialog.tsx'

export function openAction<Row extends Managed>(props: ActionDialogProps<Row>): void {
  const opener = document.activeElement
  const root = document.body.appendChild(document.createElement('div'))

  const close = (isDone: boolean): void => {
    removeEventListener('hashchange', leave)
    render(null, root)
    root.remove()
    if (opener instanceof HTMLElement) opener.focus()

    props.onClose(isDone)
  }

  const leave = (): void => close(false)
  addEventListener('hashchange', leave)
  render(<ActionDialog {...props} onClose={close} />, root)
}

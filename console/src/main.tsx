/** Entry point of the web console. */
import { render } from 'preact'
import { followChanges } from './data/index.ts'
import { Console } from './layout/index.ts'

const [root, toasts] = [document.createElement('div'), document.createElement('div')]
root.id = 'console'
toasts.id = 'toast'
toasts.setAttribute('role', 'status')
document.body.append(root, toasts)
render(<Console />, root)
void followChanges()

/** Operates controls by key presses alone. Scripts only read the page, and never move the focus. */
import type { Locator } from 'playwright-core'

/** More than any page has controls, or any list has options. */
const MAX_PRESSES = 200

/** Presses the keys that `nextKey` returns, until it returns none. */
async function pressUntilDone(
  target: Locator,
  nextKey: () => Promise<string | undefined>,
): Promise<void> {
  for (let presses = 0; presses < MAX_PRESSES; presses++) {
    const key = await nextKey()
    if (key === undefined) return

    await target.page().keyboard.press(key)
  }

  throw new Error(`${target} cannot be reached by keyboard`)
}

/** Moves the focus to a control with Tab or Shift+Tab. */
async function tabTo(control: Locator): Promise<void> {
  await control.waitFor()
  await pressUntilDone(control, () =>
    // `evaluateAll` takes half the round trips of `evaluate`.
    control.evaluateAll(([element]) => {
      if (!element) return 'Tab'

      const focused = element.ownerDocument.activeElement
      if (focused === element) return undefined

      const isPast = element.compareDocumentPosition(focused) & element.DOCUMENT_POSITION_FOLLOWING
      return isPast ? 'Shift+Tab' : 'Tab'
    }),
  )
}

/** Tabs to a button, link or other control, and presses a key on it. */
export async function press(control: Locator, key = 'Enter'): Promise<void> {
  await tabTo(control)
  await control.page().keyboard.press(key)
}

/** Enters text, an option's value or label, a file's path, or a checkbox's state. */
export async function enter(control: Locator, value: string | boolean): Promise<void> {
  if (typeof value === 'boolean') {
    if ((await control.isChecked()) !== value) await press(control, 'Space')
    return
  }

  const type = await control.evaluate((element) => element.type)
  if (type === 'select-one') return chooseOption(control, value)
  if (type === 'file') return chooseFile(control, value)

  const { keyboard } = control.page()
  await press(control, 'Control+a')
  await (value === '' ? keyboard.press('Backspace') : keyboard.type(value))
}

async function chooseOption(select: Locator, value: string): Promise<void> {
  const quoted = JSON.stringify(value)
  const option = select.locator(`option[value=${quoted}], option:text-is(${quoted})`).first()
  await option.waitFor({ state: 'attached' })
  await tabTo(select)
  await pressUntilDone(option, () =>
    option.evaluate(({ index, parentElement, selected }) => {
      if (selected) return undefined
      return index < parentElement.selectedIndex ? 'ArrowUp' : 'ArrowDown'
    }),
  )
}

async function chooseFile(input: Locator, path: string): Promise<void> {
  const opened = input.page().waitForEvent('filechooser')
  await press(input, 'Space')
  await (await opened).setFiles(path)
}

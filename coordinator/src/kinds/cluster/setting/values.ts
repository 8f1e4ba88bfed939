/** Validates, changes and presents the values of cluster settings. */
import { suggestion } from '@keelson/shared/errors'
import type { Setting } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseInvalid } from '../../common/refuse.ts'
import type { SettingDefinition } from './define.ts'
import { SETTINGS } from './settings.ts'
import type { SettingValue } from './value-types.ts'

/** Validated values by setting name. */
export type SettingValues = Readonly<Record<string, SettingValue>>

const BY_NAME: ReadonlyMap<string, SettingDefinition> = new Map(
  Object.values(SETTINGS).map((setting) => [setting.name, setting]),
)

/**
 * Parses texts, keyed by setting name, into setting values. An empty text means the default. Throws
 * INVALID_ARGUMENT for an unknown name or an invalid value.
 */
export function parseSettings(texts: Readonly<Record<string, string>>): SettingValues {
  const entries = Object.entries(texts).map(([name, text]) => {
    const setting = findSetting(name)
    return [name, text === '' ? setting.default : parseSetting(setting, text)]
  })

  return Object.fromEntries(entries)
}

/** Parses a text into a value of the setting's type, or throws INVALID_ARGUMENT. */
export function parseSetting({ name, type }: SettingDefinition, text: string): SettingValue {
  return type.parse(text.trim()) ?? refuseInvalid(`setting ${name} must be ${type.accepts}`)
}

function findSetting(name: string): SettingDefinition {
  const setting = BY_NAME.get(name)
  if (setting) return setting

  const shown = name.slice(0, 80)
  return refuseInvalid(`unknown setting "${shown}"${suggestion(shown, [...BY_NAME.keys()])}`)
}

/** Writes the values that differ from the current ones. */
export function decideUpdateSettings(
  state: StateView,
  { stamp, values }: CommandOf<'UpdateSettings'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const [name, value] of Object.entries(values)) {
    const setting = findSetting(name)
    if (setting.read(state) !== value || setting.isUnset?.(state)) setting.write(draft, value)
  }

  return draft.decision({ name: '' })
}

/** The current value of every setting. */
export function currentSettings(state: StateView): SettingValues {
  return Object.fromEntries([...BY_NAME].map(([name, setting]) => [name, setting.read(state)]))
}

/** Values as the API returns them, in order of name. */
export function presentSettings(values: SettingValues): Setting[] {
  return Object.keys(values)
    .sort()
    .map((name) => {
      const { default: defaultValue, description, type } = findSetting(name)
      return {
        name,
        value: type.format(values[name]!),
        defaultValue: type.format(defaultValue),
        description,
        accepts: type.accepts,
        choices: type.choices ?? [],
      }
    })
}

/** Lays out a form's fields with their labels, hints and errors. */
import { Fragment, type JSX } from 'preact'
import { useRef } from 'preact/hooks'
import type { Field, Values } from './field.ts'
import { Input, type InputProps } from './inputs.tsx'
import { initialValues, isVisible, rowsOf } from './values.ts'

interface FormState {
  /** Prefix of the element IDs. */
  readonly id: string
  readonly values: Values
  /** The errors to show, by field name. */
  readonly errors?: Values
  readonly onChange: (changes: Values) => void
  readonly onLeave?: (name: string) => void
}

type FieldsProps = FormState & { readonly of: readonly Field[] }

export function Fields({ of, ...form }: FieldsProps): JSX.Element {
  const visible = of.filter((field) => isVisible(field, form.values))
  const groups = Map.groupBy(visible, ({ group = '' }) => group)
  return (
    <div class="fields">
      {[...groups].map(([group, fields]) =>
        group === '' ? (
          <Group key={group} of={fields} {...form} />
        ) : (
          <details key={group}>
            <summary>{group}</summary>
            <div class="group">
              <Group of={fields} {...form} />
            </div>
          </details>
        ),
      )}
    </div>
  )
}

function Group({ of, ...form }: FieldsProps): JSX.Element {
  return (
    <>
      {of.map((field) => (
        <Fragment key={field.name}>
          {field.heading && <h3>{field.heading}</h3>}
          <LabeledField field={field} {...form} />
        </Fragment>
      ))}
    </>
  )
}

function LabeledField({ field, ...form }: FormState & { readonly field: Field }): JSX.Element {
  const { hint, kind, label, name } = field
  const id = `${form.id}-${name}`
  const error = form.errors?.[name]
  const input: InputProps = {
    field,
    values: form.values,
    attributes: {
      id,
      'aria-describedby': `${id}-note`,
      'aria-invalid': error !== undefined,
      'aria-required': field.required,
    },
    onValue: (value, others) => form.onChange({ ...field.sets, ...others, [name]: value }),
  }

  const wrapper = {
    class: `field field-${kind}`,
    'data-field': id,
    onFocusOut: () => form.onLeave?.(name),
  }

  const note = (
    <small id={`${id}-note`} class={error ? 'field-error' : 'dim'} aria-live="polite">
      {error ?? hint}
    </small>
  )
  if (kind === 'rows' || kind === 'multi') {
    return (
      <fieldset {...wrapper} aria-describedby={`${id}-note`}>
        <legend>{label}</legend>
        {kind === 'rows' ? <Rows {...input} /> : <Input {...input} />}
        {note}
      </fieldset>
    )
  }

  return (
    <div {...wrapper}>
      <label for={id}>{label}</label>
      <Input {...input} />
      {note}
    </div>
  )
}

function Rows({ attributes, field, onValue, values }: InputProps): JSX.Element {
  const { columns = [], rowNoun = 'row' } = field
  const addButton = useRef<HTMLButtonElement>(null)
  const rows = rowsOf(values[field.name])
  const setRows = (changed: readonly Values[]): void => onValue(JSON.stringify(changed))

  const remove = (index: number): void => {
    setRows(rows.toSpliced(index, 1))
    addButton.current?.focus()
  }

  return (
    <>
      {rows.map((row, index) => (
        <fieldset key={index} class="form-row" aria-label={`${rowNoun} ${index + 1}`}>
          <Group
            id={`${attributes.id}-${index}`}
            of={columns.filter((column) => isVisible(column, row))}
            values={{ tenant: values.tenant ?? '', ...row }}
            onChange={(changes) => setRows(rows.with(index, { ...row, ...changes }))}
          />
          <button type="button" class="button" onClick={() => remove(index)}>
            Remove
          </button>
        </fieldset>
      ))}
      <button
        ref={addButton}
        type="button"
        class="button small"
        onClick={() => setRows([...rows, initialValues(columns)])}
      >
        Add {rowNoun}
      </button>
    </>
  )
}

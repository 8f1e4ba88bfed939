/** Splits an OVSDB byte stream, which has no framing, into JSON messages. */

/** Takes the next part of a stream; returns the messages that end in it. */
export type MessageSplitter = (chunk: string) => unknown[]

/** A splitter at the beginning of a stream. Raises SyntaxError for what is no JSON. */
export function createMessageSplitter(): MessageSplitter {
  let text = ''
  let at = 0
  let depth = 0
  let isInText = false

  return (chunk) => {
    const messages: unknown[] = []
    text += chunk

    for (; at < text.length; at++) {
      const character = text[at]
      if (isInText) {
        // What is escaped ends no text. It may be in the next part.
        if (character === '\\') at++
        else if (character === '"') isInText = false
      } else if (character === '"') {
        isInText = true
      } else if (character === '{') {
        depth++
      } else if (character === '}' && --depth === 0) {
        messages.push(JSON.parse(text.slice(0, at + 1)))
        text = text.slice(at + 1)
        at = -1
      }
    }

    return messages
  }
}

/** The part of a form in which the user types or uploads a value. */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';

import { formatSize } from '../../base/format.ts';
import { messageOf } from '../../base/thrown.ts';
import {
  bytesToDraft,
  draftToBytes,
  emptyDraft,
  lineEndNames,
  MAX_TYPED_BYTES,
  type TextDraft,
  type ValueDraft,
} from '../store/drafts.ts';
import { isJson, looksLikeJson, tryDecodeText } from '../store/values.ts';
import { EscapedName, hiddenCharactersIn } from './text.tsx';

interface FieldProps<Draft = ValueDraft> {
  readonly draft: Draft;
  readonly setDraft: (draft: ValueDraft) => void;
}

interface ValueFieldProps extends FieldProps {
  /** Set while the value is being written, because later input would be lost. */
  readonly isLocked: boolean;
}

const HIDDEN_CHARACTERS_SHOWN = 5;

export function ValueField({ draft, setDraft, isLocked }: ValueFieldProps): VNode {
  const [failure, setFailure] = useState<{ readonly draft: ValueDraft; readonly text: string } | null>(null);
  const [isReading, setReading] = useState(false);
  const convert = (to: (bytes: Uint8Array) => ValueDraft): void => {
    try {
      setDraft(to(draftToBytes(draft)));
    } catch (error) {
      setFailure({ draft, text: `Cannot convert: ${messageOf(error)}.` });
    }
  };
  const upload = async (input: HTMLInputElement): Promise<void> => {
    const file = input.files?.[0];
    if (file === undefined) return;
    setReading(true);
    // An invalid field keeps the form from submitting the previous value.
    input.setCustomValidity('The file is still being read.');
    try {
      setDraft(bytesToDraft(await file.bytes(), file.name));
    } catch (error) {
      setFailure({ draft, text: `Cannot read ${file.name}: ${messageOf(error)}` });
    }
    input.setCustomValidity('');
    // Otherwise, choosing the same file again would have no effect.
    input.value = '';
    setReading(false);
  };
  return (
    <>
      {draft.format === 'bytes' ? (
        <BytesNotice draft={draft} />
      ) : (
        <label>
          {draft.format === 'text' ? 'Value' : 'Value (Base64)'}
          <textarea
            rows={10}
            spellcheck={false}
            autocapitalize="off"
            autocorrect="off"
            dir={looksLikeJson(draft.text) ? 'ltr' : 'auto'}
            readOnly={isLocked || isReading}
            value={draft.text}
            onInput={(event) => setDraft({ ...draft, text: event.currentTarget.value })}
          />
        </label>
      )}
      {draft.format === 'text' && <TextNotes draft={draft} setDraft={setDraft} />}
      <fieldset class="row" disabled={isLocked}>
        {draft.format === 'base64' && (
          <button type="button" onClick={() => convert(toTextDraft)}>
            Edit as text
          </button>
        )}
        {(draft.format === 'text' || (draft.format === 'bytes' && draft.bytes.length <= MAX_TYPED_BYTES)) && (
          <button
            type="button"
            onClick={() => convert((bytes) => ({ format: 'base64', text: bytes.toBase64() }))}
          >
            Edit as Base64
          </button>
        )}
        {draft.format === 'bytes' && (
          <button type="button" onClick={() => setDraft(emptyDraft())}>
            Replace with text
          </button>
        )}
        <label class="button upload" aria-busy={isReading}>
          Upload a file
          <input type="file" class="spoken" onChange={(event) => void upload(event.currentTarget)} />
        </label>
      </fieldset>
      {failure?.draft === draft && (
        <p class="notice bad" role="alert">
          <EscapedName text={failure.text} />
        </p>
      )}
    </>
  );
}

function toTextDraft(bytes: Uint8Array): ValueDraft {
  if (tryDecodeText(bytes) === null) {
    throw new Error('the value is not text. To replace it, clear the field first');
  }
  return bytesToDraft(bytes);
}

function BytesNotice({
  draft: { bytes, fileName },
}: {
  readonly draft: ValueDraft & { format: 'bytes' };
}): VNode {
  const size = formatSize(bytes.length);
  return (
    <p class="notice">
      {fileName === undefined ? (
        `This value is ${bytes.length > MAX_TYPED_BYTES ? 'too large to edit' : 'binary'} (${size}).`
      ) : (
        <>
          The file <EscapedName text={fileName} /> ({size}) will be saved as it is.
        </>
      )}
    </p>
  );
}

/** Says what a text area does not show. */
function TextNotes({ draft, setDraft }: FieldProps<TextDraft>): VNode {
  const { text, original, keepsBom } = draft;
  const ends = useMemo(() => lineEndNames(original), [original]);
  const hidden = hiddenCharactersIn(text);
  return (
    <>
      {looksLikeJson(text) && (
        <p class="quiet">
          {isJson(text) ? '✓ Valid JSON' : '✕ Invalid JSON. The value will be saved as is.'}
        </p>
      )}
      {ends.some((end) => end !== 'LF') && (
        <p class="quiet">
          Line ends are kept: {ends.join(', ')}.{ends.length > 1 && ` New lines get ${ends[0]}.`}
        </p>
      )}
      {keepsBom !== undefined && (
        <label class="check">
          <input
            type="checkbox"
            checked={keepsBom}
            onChange={() => setDraft({ ...draft, keepsBom: !keepsBom })}
          />
          Keep the byte order mark
        </label>
      )}
      {hidden.length > 0 && (
        <p class="notice warn">
          The value contains invisible characters: {hidden.slice(0, HIDDEN_CHARACTERS_SHOWN).join(' ')}
          {hidden.length > HIDDEN_CHARACTERS_SHOWN && ' …'}
        </p>
      )}
    </>
  );
}

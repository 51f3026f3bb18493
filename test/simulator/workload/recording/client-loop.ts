import type { HistorySink } from './call-recorder.ts';

/**
 * Starts and stops the main loop of a simulated client, and ensures that the loop never runs twice at the
 * same time. The loop function must return once `shouldRun` is false.
 */
export class ClientLoop {
  readonly #recording: Pick<HistorySink, 'fail'>;
  readonly #run: () => Promise<void>;
  #isOn = false;
  #isBusy = false;

  constructor(recording: Pick<HistorySink, 'fail'>, run: () => Promise<void>) {
    this.#recording = recording;
    this.#run = run;
  }

  get shouldRun(): boolean {
    return this.#isOn;
  }

  begin(): void {
    this.#isOn = true;
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#run()
      .catch((error: unknown) => this.#recording.fail(error))
      .finally(() => {
        this.#isBusy = false;
      });
  }

  end(): void {
    this.#isOn = false;
  }
}

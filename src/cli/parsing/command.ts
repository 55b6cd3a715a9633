/** Commander's builder, extended so that a command's own file declares everything it accepts. */
import { Command as BaseCommand, Option as BaseOption, type HelpContext } from 'commander';

export class Option extends BaseOption {
  /** Spellings that are accepted but left out of the help. */
  readonly aliases: string[] = [];

  alias(flag: string): this {
    this.aliases.push(flag);
    return this;
  }

  /** Commander calls this to match a flag on the command line. */
  is(flag: string): boolean {
    return flag === this.short || flag === this.long || this.aliases.includes(flag);
  }
}

export const planOption = (): Option => new Option('--plan', 'preview the changes without applying them');

export class Command extends BaseCommand {
  declare readonly commands: readonly Command[];
  declare readonly options: readonly Option[];
  declare parent: Command | null;

  detailsText = '';
  exampleArguments: string | undefined;
  isHidden = false;
  isPlannable = false;
  isWatchable = false;

  /** The flags as they were parsed, for passing on to another command. */
  readonly givenFlags: (readonly [flag: string, ...value: string[]])[] = [];
  helpRequest: HelpContext | undefined;

  /** Sets the long text of `--help`. Its `Examples:` section also appears in `-h`. */
  details(text: string): this {
    this.detailsText = text;
    return this;
  }

  /** Sets the arguments of a one-line example, for a command without `details`. */
  example(args: string): this {
    this.exampleArguments = args;
    return this;
  }

  /** Leaves the command out of the help and of shell completion. */
  hide(): this {
    this.isHidden = true;
    return this;
  }

  /**
   * Adds `--plan`, which runs the action up to its first prompt or API write (see grammar/change.ts). This is only safe
   * for a command that makes all its changes through the API.
   */
  plannable(): this {
    this.isPlannable = true;
    const hasOwnFlag = this.options.some((option) => option.is('--plan'));
    return hasOwnFlag ? this : this.addOption(planOption().helpGroup('Options:'));
  }

  /** Adds `-w`, which reruns the action periodically. */
  watchable(): this {
    this.isWatchable = true;
    return this.option('-w, --watch', 'keep running and show changes');
  }

  override createOption(flags: string, description?: string): Option {
    return new Option(flags, description);
  }

  override addOption(option: Option): this {
    return super.addOption(option).on(`option:${option.name()}`, (...value: string[]) => {
      this.givenFlags.push([option.long ?? option.flags, ...value]);
    });
  }

  /** Only records the request: the help is loaded lazily, and Commander cannot await it. */
  override outputHelp(context?: HelpContext | ((text: string) => string)): void {
    this.helpRequest = typeof context === 'object' ? context : { error: false };
  }
}

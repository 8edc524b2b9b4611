//! Groups the commands in `oknoctl --help` by job. clap has only one heading for all commands.

use clap::Command;

/// Each heading with the first command under it. The order is that of [`super::Command`].
const HEADINGS: [(&str, &str); 9] = [
    ("Cases and queues", "case"),
    ("Documents", "file"),
    ("Outside systems", "ask"),
    ("Administration", "catalogue"),
    ("Security", "account"),
    ("Monitoring", "status"),
    ("Changing the cluster", "deploy"),
    ("Recovery", "backup"),
    ("Tools", "call"),
];

pub fn grouped(program: Command) -> Command {
    let heading = |one: &Command| {
        HEADINGS.iter().find(|(_, first)| *first == one.get_name()).map(|(heading, _)| *heading)
    };
    let shown: Vec<_> = program.get_subcommands().filter(|one| !one.is_hide_set()).collect();
    let mut template = String::from("{about}\n\n{usage-heading} {usage}\n");
    for group in shown.chunk_by(|_, next| heading(next).is_none()) {
        template.push_str(&format!("\n{}:\n", heading(group[0]).unwrap_or_default()));
        for one in group {
            template.push_str(&format!(
                "  {:<17}{}\n",
                one.get_name(),
                one.get_about().cloned().unwrap_or_default()
            ));
        }
    }
    program.help_template(template + "\nOptions:\n{options}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_help_has_every_heading_and_the_options() {
        let help = grouped(crate::cli::Cli::command()).render_help().to_string();
        for (heading, first) in HEADINGS {
            assert!(help.contains(&format!("\n{heading}:\n  {first} ")), "{help}");
        }
        assert!(
            help.contains("\n  restore-files ") && help.contains("--config") && !help.contains("\n  paper "),
            "{help}"
        );
    }
}

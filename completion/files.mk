# completion: of the command line in bash, zsh and fish. All three ask onward (src/cli/verbs/complete.c).
bashcompletiondir = $(datadir)/bash-completion/completions
dist_bashcompletion_DATA = completion/onward.bash
zshcompletiondir = $(datadir)/zsh/site-functions
dist_zshcompletion_DATA = completion/_onward
fishcompletiondir = $(datadir)/fish/vendor_completions.d
dist_fishcompletion_DATA = completion/onward.fish

# Every expectation of a released client scenario that today's broker does not meet. ./task check:compat:behaviour runs
# the scenario with its corrections, where it must pass, and without each of them, where it must fail.
#
#   releases  the versions whose scenario has the expectation
#   scenario  its id
#   expected  text that occurs once in the scenario's file
#   instead   what replaces that text
#   corrects  the wrong result that a user of those releases got
#
# Only a wrong result may be corrected. Any other difference is a fault of the broker.
[]

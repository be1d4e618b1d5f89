//! Stories, diagrams and screens: those of runs written by hand are compared with files that a
//! person has read (`UPDATE=1` rewrites the files), and those of hostile runs must be safe.

#[cfg(test)]
mod causes;
#[cfg(test)]
mod decisions;
#[cfg(test)]
mod golden;
#[cfg(test)]
mod hostile;
#[cfg(test)]
mod shapes;
#[cfg(test)]
mod suspects;
#[cfg(test)]
mod worlds;
